"""CEL functions that return optional values.

The evaluator takes no optional value from a Python function. So each such function has a hidden twin that returns the bare value,
and calls are rewritten in the compiled tree: f(x) becomes optional.ofNonZeroValue(@f(x)). A function says "none" by what is zero of
its type: an empty list, a value without a text.
"""

from dataclasses import replace
from typing import Any

from . import library
from .ast_rewriting import MutableAst, copied
from .checked_ast import nodes
from .library.declare import Overload, declared

assert library
OPTIONAL = "optional "
_MAKE = "optional.ofNonZeroValue"
_MAKE_OVERLOAD = "optional_ofNonZeroValue"
_GIVERS = {overload.id: overload for overload in declared if overload.gives.startswith(OPTIONAL)}
WORDS = frozenset(overload.name.rpartition(".")[2] for overload in _GIVERS.values())
"""An expression without these calls none of them"""


def bare(overload: Overload) -> Overload:
    """Return the hidden function that gives the value itself."""
    return replace(overload, name=f"@{overload.name}", gives=overload.gives.removeprefix(OPTIONAL))


def hidden() -> list[Overload]:
    """Return the hidden functions."""
    return [bare(overload) for overload in _GIVERS.values()]


def rewrite(checked: MutableAst) -> None:
    """Let an expression call the hidden functions."""
    references = checked.message.references
    givers = {r.key: r.value for r in references if not _GIVERS.keys().isdisjoint(r.value.overloads)}
    for node in list(nodes(checked.root)):
        if node.id in givers:
            inner = copied(node)
            inner.id, inner.call.function = checked.new_id(), f"@{node.call.function}"
            meant = givers[node.id].overloads
            references.add(key=inner.id).value.overloads.extend(bare(_GIVERS[name]).id for name in meant)
            meant[:] = [_MAKE_OVERLOAD]
            _wrap(node, inner)


def _wrap(node: Any, inner: Any) -> None:
    node.call.Clear()
    node.call.function = _MAKE
    node.call.args.append(inner)
