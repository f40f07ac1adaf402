"""JSON syntax errors with the messages of Go's decoder, which clients know. Source: encoding/json scanner.go."""

import json
import re

from moorings_core.base.limits import LARGE_BYTES

from .json_body import GradualDecoder, refuse_constant

END = "unexpected end of JSON input"
LITERALS = {"t": "true", "f": "false", "n": "null"}
_BRACKETS = re.compile(r'"(?:[^"\\]++|\\.)*+"|[\[\]{}]')
_WHERE = {
    "Expecting ':' delimiter": "after object key",
    "Extra data": "after top-level value",
    "Expecting property name": "looking for beginning of object key string",
    "Illegal trailing comma before end of object": "looking for beginning of object key string",
}
ESCAPES = {"'": r"\'", '"': '"', "\\": r"\\", "\a": r"\a", "\b": r"\b", "\f": r"\f", "\n": r"\n", "\r": r"\r", "\t": r"\t", "\v": r"\v"}
_NUMBERS = {"-": "in numeric literal", ".": "after decimal point in numeric literal"}


def syntax_error(body: bytes) -> str:
    """Return the error message for a text."""
    text = body.decode("latin-1")  # Go's decoder reads bytes, and names the one that is wrong
    try:
        json.loads(text, parse_constant=refuse_constant, cls=GradualDecoder if len(text) > LARGE_BYTES else None)
    except json.JSONDecodeError as error:
        return _words(text, error)
    except RecursionError:
        return "exceeded max depth"
    except ValueError:  # a constant that is not in JSON
        return f"invalid character {_quoted(next(c for c in _BRACKETS.sub('', text) if c in 'NI'))} looking for beginning of value"
    return "invalid JSON"


def _words(text: str, error: json.JSONDecodeError) -> str:
    left = text[error.pos :]
    if error.msg.startswith("Invalid control character"):
        return f"invalid character {_quoted(left[0])} in string literal"
    if error.msg.startswith("Illegal trailing comma"):  # from Python 3.13 on, which points at the comma
        left = left.removeprefix(",")
    left = left.lstrip(" \t\r\n")
    if not left or error.msg.startswith("Unterminated string"):
        return END
    for begin, where in _WHERE.items():
        if error.msg.startswith(begin):
            return f"invalid character {_quoted(left[0])} {where}"
    if (where := _NUMBERS.get(left[0], "")) and left[1:]:
        return f"invalid character {_quoted(left[1])} {where}"
    if error.msg.startswith("Expecting ',' delimiter"):
        return f"invalid character {_quoted(left[0])} after {_held(text[: error.pos])}"
    if error.msg.startswith("Invalid \\"):
        escaped = left.lstrip("\\")[:1]
        return f"invalid character {_quoted(escaped)} in string escape code" if escaped else END
    if (literal := LITERALS.get(left[0])) is not None:
        wrong = next(i for i in range(1, len(literal) + 1) if left[i : i + 1] != literal[i : i + 1])
        character = left[wrong : wrong + 1]
        return f"invalid character {_quoted(character)} in literal {literal} (expecting {_quoted(literal[wrong])})" if character else END
    return f"invalid character {_quoted(left[0])} looking for beginning of value"


def _held(text: str) -> str:
    """Return what ends where a text ends: a field of an object or an item of a list."""
    opened: list[str] = []
    for bracket in (match[0] for match in _BRACKETS.finditer(text)):
        if bracket in "[{":
            opened.append(bracket)
        elif bracket in "]}":
            opened.pop()
    return "object key:value pair" if opened and opened[-1] == "{" else "array element"


def _quoted(character: str) -> str:
    """Return a character as Go's strconv.Quote writes it, in single quotes."""
    if character in ESCAPES:
        return f"'{ESCAPES[character]}'"
    code = ord(character)
    return f"'{character}'" if character.isprintable() else f"'\\x{code:02x}'" if code < 0x80 else f"'\\u{code:04x}'"
