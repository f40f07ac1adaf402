"""CEL errors: compilation, evaluation and cost limits, with upstream's messages where clients know them."""

import re

from moorings_core.base.limits import MAX_EXPRESSION_ERROR_LENGTH

_NEXT = "\nERROR: "
_TAIL = re.compile(r" \[[A-Z_]+\]$")
_PLACE = re.compile(r"<input>:(-?\d+):(-?\d+): ")
_HEAD = re.compile(r"^[A-Z_]+: ")
_CHAIN = re.compile(r"<input>:(\d+):(\d+): undeclared reference to '(\w+(?:\.\w+)+)'([^\n]*)\n \| ([^\n]*)\n \| (\.*)\^")
NOTHING = "<input>:1:1: Syntax error: mismatched input '<EOF>'"
"""Of an expression that is empty: it ends where upstream's compiler counts no column yet"""
NO_TREE = "\nERROR: <input>:-1:-1: <<nil>> parsetree"
"""The additional message for an expression that could not be parsed at all"""
EXCEEDED = "operation cancelled: actual cost limit exceeded"
EXHAUSTED = "validation failed due to running out of cost budget, no further validation rules will be run"
_REWORDED = (
    (re.compile(r'Key not found in map : "?(.*?)"?$'), r"no such key: \1"),
    (re.compile(r"No matching overloads found : (\S+)\(.*"), r"no such overload: \1"),
    (re.compile(r"divide by zero"), "division by zero"),
    (re.compile(r"modulus by zero"), "modulus by zero"),
    (re.compile(r"Index error: index=(-?\d+) size=\d+"), r"index out of bounds: \1"),
    (re.compile(r"Applying SELECT to non-message type"), "no such overload"),
    (re.compile(r'No value with name "(.*)" found in Activation'), r"no such attribute(s): \1"),
)


class CelError(ValueError):
    """An expression can't be used."""


class CompileError(CelError):
    """An expression breaks the grammar or mixes types; the text shows the position of each mistake."""


class EvaluationError(CelError):
    """An expression has no value for the given data."""


class TooManyIterations(EvaluationError):
    """The loops of an expression exceed the iterations of one evaluation."""


class OutOfBudget(EvaluationError):
    """An expression exceeds the remaining cost budget of its object."""


def compile_error(error: Exception) -> CompileError:
    """Return the error of an expression that does not compile, with the compiler's positions."""
    text = _TAIL.sub("", _HEAD.sub("", _shortened(str(error))))
    text = re.sub(r"undefined field '([^']*)' not found in struct '[^']*'", r"undefined field '\1'", text)
    text = _in_order(_CHAIN.sub(_root, text.removesuffix(NO_TREE)))
    return CompileError(text.replace("'\\u003F'", "'?'").replace(NOTHING, NOTHING.replace(":1:1:", ":1:0:")))


def _shortened(text: str) -> str:
    """Return the first mistakes, as many as may be shown, and the number of the others."""
    if len(text) <= MAX_EXPRESSION_ERROR_LENGTH:
        return text
    end = text.rfind(_NEXT, 0, MAX_EXPRESSION_ERROR_LENGTH)
    if end < 0:
        end = text.find("\n")
    return f"{text[:end]}\n{text.count(_NEXT, end)} more errors were truncated"


def _root(match: re.Match[str]) -> str:
    """Return the error for an undeclared name, where the compiler names all that is selected of it."""
    line, column, name, text, source, marker = match.groups()
    back, root = name.rfind("."), name.partition(".")[0]
    return f"<input>:{line}:{int(column) - back}: undeclared reference to '{root}'{text}\n | {source}\n | {marker[back:]}^"


def _in_order(text: str) -> str:
    """Return errors in the order of their positions."""
    parts = re.split(r"(?:^|\n)ERROR: ", text)
    mistakes = [part for part in parts if part]
    if len(mistakes) < 2 or not all(_PLACE.match(mistake) for mistake in mistakes):
        return text
    ordered = sorted(mistakes, key=lambda mistake: [int(number) for number in _PLACE.findall(mistake)[0]])
    return "\n".join(f"ERROR: {mistake}" for mistake in ordered)


def evaluation_error(text: str) -> EvaluationError:
    """Return the error of an evaluation."""
    text = _TAIL.sub("", _HEAD.sub("", text))
    if "teration budget exceeded" in text:
        return TooManyIterations(EXCEEDED)
    for pattern, words in _REWORDED:
        if pattern.search(text):
            return EvaluationError(pattern.sub(words, text))
    return EvaluationError(text)
