"""The parameter `filter` of lists: regular expressions (`name eq web-.*`, `(a eq x) (b ne y)`), or AIP-160 (`labels.a=b AND id > 3`)."""

import re
from collections.abc import Callable, Sequence
from typing import Any

from .documents import Json
from .errors import invalid

Test = Callable[[Json], bool]
REGULAR = re.compile(r"\s*([\w.-]+)\s+(eq|ne)\s+(.*?)\s*", re.DOTALL)
TEXT = r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'"""
TOKEN = re.compile(rf"""\s*(?:{TEXT}|!=|<=|>=|[=<>:()]|-(?=[a-zA-Z(])|[^\s=<>:()!"']+)""")


def compile_filter(text: str) -> Test:
    """Return a function that says whether a resource passes. Raises GceError."""
    if not text.strip():
        return lambda resource: True
    if re.search(r"(^|\()\s*[\w.-]+\s+(eq|ne)\s", text):
        tests = [regular(part, text) for part in parts(text)]
        return lambda resource: all(test(resource) for test in tests)
    parser = Parser(text)
    test = parser.sequence()
    if parser.tokens:
        raise invalid("filter", text, "Invalid list filter expression.")
    return test


def parts(text: str) -> list[str]:
    """Return the expressions in parentheses, or the whole of a single one."""
    text = text.strip()
    if not text.startswith("("):
        return [text]
    found, depth, start = [], 0, 0
    for index, letter in enumerate(text):
        depth += {"(": 1, ")": -1}.get(letter, 0)
        if letter == "(" and depth == 1:
            start = index + 1
        elif letter == ")" and depth == 0:
            found.append(text[start:index])
    return found


def regular(part: str, whole: str) -> Test:
    """Return the test of one `field eq regular expression`, which has to match all of the field."""
    match = REGULAR.fullmatch(part)
    if not match:
        raise invalid("filter", whole, "Invalid list filter expression.")
    field, operator, literal = match.groups()
    try:
        pattern = re.compile(unquote(literal), re.DOTALL)
    except re.error as error:
        raise invalid("filter", whole, f"Invalid regular expression: {error}.") from error
    return lambda resource: any(pattern.fullmatch(text(value)) for value in values(resource, field)) == (operator == "eq")


def unquote(literal: str) -> str:
    quoted = len(literal) > 1 and literal[0] == literal[-1] and literal[0] in "\"'"
    return re.sub(r"\\([\"'\\])", r"\1", literal[1:-1]) if quoted else literal


def text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def values(resource: Json, field: str) -> list[Any]:
    """Return all values of a field such as networkInterfaces.network; [""] where there is none."""
    found: list[Any] = [resource]
    for name in field.split("."):
        lists = [item if isinstance(item, list) else [item] for item in found]
        found = [entry[name] for entries in lists for entry in entries if isinstance(entry, dict) and name in entry]
    flat = [entry for item in found for entry in (item if isinstance(item, list) else [item])]
    return flat or [""]


class Parser:
    """AIP-160 as far as Compute Engine takes it; OR binds closer than AND, as there."""

    def __init__(self, source: str) -> None:
        self.source, self.tokens, end = source, [], 0
        while match := TOKEN.match(source, end):
            self.tokens.append(match[0].strip())
            end = match.end()
        if source[end:].strip():
            raise invalid("filter", source, "Invalid list filter expression.")

    def take(self, *expected: str) -> str:
        """Return the next token if it is one of these; any for none."""
        if self.tokens and (not expected or self.tokens[0] in expected):
            return self.tokens.pop(0)
        return ""

    def sequence(self) -> Test:
        tests = [self.factor()]
        while self.tokens and self.tokens[0] != ")":
            self.take("AND")
            tests.append(self.factor())
        return lambda resource: all(test(resource) for test in tests)

    def factor(self) -> Test:
        tests = [self.term()]
        while self.take("OR"):
            tests.append(self.term())
        return lambda resource: any(test(resource) for test in tests)

    def term(self) -> Test:
        if self.take("NOT", "-"):
            test = self.term()
            return lambda resource: not test(resource)
        if self.take("("):
            test = self.sequence()
            if not self.take(")"):
                raise invalid("filter", self.source, "Invalid list filter expression.")
            return test
        return self.comparison()

    def comparison(self) -> Test:
        field, operator, value = self.take(), self.take("=", "!=", "<", ">", "<=", ">=", ":"), self.take()
        if not operator or not value:
            raise invalid("filter", self.source, "Invalid list filter expression.")
        return lambda resource: compare(values(resource, field), operator, unquote(value))


def compare(found: Sequence[Any], operator: str, value: str) -> bool:
    """Compare the values of a field with one of a filter."""
    if operator == ":":
        return any(item != "" if value == "*" else value.lower() in text(item).lower() for item in found)
    if operator in ("=", "!="):
        pattern = ".*".join(re.escape(part) for part in value.split("*"))
        return any(re.fullmatch(pattern, text(item), re.IGNORECASE) for item in found) == (operator == "=")
    try:
        pairs: list[tuple[Any, Any]] = [(float(item), float(value)) for item in found]
    except ValueError:
        pairs = [(text(item), value) for item in found]
    return any({"<": a < b, ">": a > b, "<=": a <= b, ">=": a >= b}[operator] for a, b in pairs)
