"""Parser of label selectors ("a=b,c!=d,e in (f,g),!k,n>1"), with upstream's error texts. Source: apimachinery labels.Parse."""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

SYMBOLS = frozenset(["=", "==", "!=", "!", "(", ")", ",", "<", ">"])
OPERATORS = {"in": "In", "notin": "NotIn", "=": "In", "==": "In", "!=": "NotIn", ">": "Gt", "<": "Lt"}
_TOKEN = re.compile(r"==|!=|[=!(),<>]|[^=!(),<>\s]+")
END = ""


class ParsedRequirement(NamedTuple):
    """One condition; operator is In, NotIn, Exists, DoesNotExist, Gt or Lt."""

    key: str
    operator: str
    values: tuple[str, ...] = ()


def parse(text: str) -> Iterator[ParsedRequirement]:
    """Yield the conditions of a selector. Raises ValueError."""
    tokens = _Tokens(text)
    while tokens.next != END:
        if tokens.next != "!" and tokens.next in SYMBOLS:
            raise ValueError(f"found '{tokens.next}', expected: !, identifier, or 'end of string'")
        try:
            yield _term(tokens)
        except ValueError as error:
            raise ValueError(f"unable to parse requirement: {error}") from error
        if (after := tokens.take()) == END:
            return
        if after != ",":
            raise ValueError(f"found '{after}', expected: ',' or 'end of string'")
        if tokens.next != "!" and not tokens.named:
            raise ValueError(f"found '{tokens.next}', expected: identifier after ','")


class _Tokens:
    """A tokenizer: the rest of a text."""

    def __init__(self, text: str) -> None:
        self._left: list[str] = [END, *reversed(_TOKEN.findall(text))]

    @property
    def next(self) -> str:
        return self._left[-1]

    @property
    def named(self) -> bool:
        """Whether a name or a value comes next."""
        return self.next != END and self.next not in SYMBOLS

    def take(self) -> str:
        return self._left.pop() if len(self._left) > 1 else END

    def name(self) -> str:
        if not self.named:
            raise ValueError(f"found '{self.next}', expected: identifier")
        return self.take()


def _term(tokens: _Tokens) -> ParsedRequirement:
    from moorings_core.base.values import names  # which are made of modules that need selectors

    absent = tokens.next == "!"
    if absent:
        tokens.take()
    key = tokens.name()
    if complaints := list(names.label_key_complaints(key)):
        raise ValueError(_invalid("<nil>", key, complaints))
    if absent or tokens.next in (END, ","):
        return ParsedRequirement(key, "DoesNotExist" if absent else "Exists")
    operator = tokens.take()
    if operator not in OPERATORS:
        raise ValueError(f"found '{operator}', expected: in, notin, =, ==, !=, gt, lt")
    values = sorted(_values(tokens) if operator in ("in", "notin") else {END if tokens.next in (END, ",") else tokens.name()})
    wrong = [] if operator not in "<>" or re.fullmatch(r"[-+]?[0-9]+", values[0]) else [_invalid("values[0]", values[0], (INTEGER,))]
    for i, value in enumerate(values):
        if complaints := names.complaints(names.label_value, value):
            wrong.append(_invalid(f"values[{i}][{key}]", value, complaints))
    if wrong:
        raise ValueError(wrong[0] if len(wrong) == 1 else f"[{', '.join(wrong)}]")
    return ParsedRequirement(key, OPERATORS[operator], tuple(values))


INTEGER = "for 'Gt', 'Lt' operators, the value must be an integer"


def _values(tokens: _Tokens) -> set[str]:
    """Return what stands in brackets; nothing between two commas is an empty value."""
    if (opened := tokens.take()) != "(":
        raise ValueError(f"found '{opened}' expected: '('")
    if not tokens.named and tokens.next not in (",", ")"):
        raise ValueError(f"found '{tokens.next}', expected: ',', ')' or identifier")
    found, value = set[str](), END
    while True:
        token = tokens.take()
        if token in (",", ")"):
            found.add(value)
            value = END
            if token == ")":
                return found
        elif token == END or token in SYMBOLS:
            raise ValueError(f"found '{token}', expected: ',', or identifier")
        else:
            value = token
            if tokens.next not in (",", ")"):
                raise ValueError(f"found '{tokens.next}', expected: ',' or ')'")


def _invalid(path: str, value: str, complaints: Iterable[str]) -> str:
    return f'{path}: Invalid value: "{value}": {"; ".join(complaints)}'
