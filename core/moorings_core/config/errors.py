"""Errors of the cluster file and of users' other YAML: file, line, field, and what is expected there."""

from __future__ import annotations

import re
from collections.abc import Sequence

import yaml

from moorings_core.ports.errors import MooringsError

NO_SPACE = re.compile(r"\s*(?:- +)*([A-Za-z][\w.-]*:)[^\s/:]")
"""A key whose value begins right after the colon"""
QUOTES = "“”„‟‘’‚‛«»"
_PASSWORD = re.compile(r"(password(?:': |[:=](?!')))\s*\S.*", re.IGNORECASE | re.DOTALL)
"""In a mapping that a message quotes, or in a field whose space after the colon is missing"""


class ConfigError(MooringsError):
    """A field of the cluster file is invalid: where it is and what was expected. all: this error and the others of the file."""

    exit_code = 2

    def __init__(self, source: str, line: int, path: str, expected: str, others: Sequence[ConfigError] = ()) -> None:
        path = _PASSWORD.sub(r"\1...", path)
        expected = _PASSWORD.sub(r"\1...", expected)
        self.source, self.line, self.path, self.expected = source, line, path, expected
        self.all: tuple[ConfigError, ...] = (self, *others)
        own = f"{source}:{line}: {path}: {expected}" if path else f"{source}:{line}: {expected}"
        super().__init__("\n".join([own, *map(str, others)]))


def combine_errors(errors: Sequence[ConfigError]) -> ConfigError:
    """Combine errors into one that lists them by line; there is at least one."""
    each = {str(e): e for error in errors for e in (ConfigError(one.source, one.line, one.path, one.expected) for one in error.all)}
    first, *others = sorted(each.values(), key=lambda error: error.line)
    return ConfigError(first.source, first.line, first.path, first.expected, others)


def not_yaml(error: yaml.YAMLError, text: str, source: str) -> ConfigError:
    """Return the error for text that is not valid YAML, with the cause where the line shows it."""
    if isinstance(error, yaml.reader.ReaderError):
        line = text.count("\n", 0, error.position)
        return ConfigError(source, line + 1, "", f"not valid YAML: the character U+{int(error.character):04X} is not allowed")
    if not isinstance(error, yaml.MarkedYAMLError) or error.problem_mark is None:
        return ConfigError(source, 1, "", f"not valid YAML: {error}")
    lines, line = text.split("\n"), error.problem_mark.line
    problem = _explain(str(error.problem))
    if problem.startswith("found undefined") or any("password" in near for near in lines[line : line + 1]):  # PyYAML quotes the value
        problem = "check this line's indentation and aliases, and write text with special characters such as * or ! in single quotes"
    problem = _cause(lines, line) or problem
    if "flow" in str(error.context) and error.context_mark is not None and error.context_mark.line != line:
        problem += f"; the unclosed bracket begins in line {error.context_mark.line + 1}"
    return ConfigError(source, line + 1, "", f"not valid YAML: {problem}")


def _explain(problem: str) -> str:
    """Return a problem in PyYAML's words, with its usual cause if those words don't tell it."""
    if problem == "mapping values are not allowed here":
        return f"{problem}; check this line's indentation, and quote values that contain ': '"
    if problem.startswith("expected <block end>"):
        return f"{problem}; check this line's indentation"
    if problem == "could not find expected ':'":
        return f"{problem}; check the previous line for a missing colon or wrong indentation"
    return problem


def _cause(lines: Sequence[str], number: int) -> str:
    """Return why a line is not valid YAML, "" where neither it nor the line before has one of the common mistakes."""
    line = lines[number] if number < len(lines) else ""
    if re.match(r" *\t", line):
        return "this line is indented by a tab: use spaces instead"
    if line.startswith("```"):
        return "this line is Markdown: remove it"
    if any(quote in line.partition("#")[0] for quote in QUOTES):
        return "this line has typographic quotes: write \" or '"
    for distance, near in enumerate(reversed(lines[max(number - 1, 0) : number + 1])):
        if found := NO_SPACE.match(near):
            return f"a space is missing after {found[1]!r}{' in the previous line' if distance else ''}"
    return ""
