"""List comprehensions in CEL (map, filter, transformList), rewritten for long lists.

The evaluator copies in each round what `map`, `filter` and `transformList` have gathered: 8,000 items take it six seconds, in slices a
tenth of one. So such a loop is put into a form that gathers a long list slice by slice.
"""

import functools
from typing import Any

from .ast_rewriting import MutableAst, copied
from .checked_ast import nodes
from .environment import environment

WORDS = ("map(", "filter(", "sortBy(", "transformList(")
"""An expression without these has no list comprehension"""
_FORM = """cel.bind(_list, [dyn(1)], type(_list) == list && size(_list) > 100 ? lists.range((size(_list) + 99) / 100)
    .map(_part, _list.slice(_part * 100, math.least(_part * 100 + 100, size(_list))).{}).flatten() : _list.{})"""
_ONE = _FORM.format(*["map(_item, _item)"] * 2)
_TWO = _FORM.format("transformList(_index, _item, cel.bind(_position, _part * 100 + _index, _item))", "transformList(_index, _item, _item)")
"""For loops that receive the position of an item: within a slice it starts from 0 again"""
_NAMES = {name: f"@{name[1:]}" for name in ("_list", "_part", "_item", "_index", "_position")}
"""The form's variables get names that no expression can have"""


def rewrite(checked: MutableAst) -> None:
    """Rewrite each comprehension that builds a list."""
    for node in list(nodes(checked.root)):
        loop = node.loop
        if node.HasField("loop") and loop.start.HasField("listed") and not loop.over.HasField("listed"):
            _put(checked, node)


def _put(checked: MutableAst, node: Any) -> None:
    """Let a loop take the place of the form's loops over items, and what it walks over that of the form's list."""
    form, references = _form(_TWO if node.loop.second else _ONE)
    made, first = copied(form), checked.last
    for part in nodes(made):
        part.id += first
        checked.last = max(checked.last, part.id)
    for reference in references:
        checked.message.references.add(key=reference.key + first, value=reference.value)
    made.loop.start.CopyFrom(node.loop.over)
    for inner in [part for part in nodes(made) if _NAMES["_item"] in (part.loop.variable, part.loop.second)]:
        over, bound = (
            copied(inner.loop.over),
            next((copied(p) for p in nodes(inner) if p.loop.result_variable == _NAMES["_position"]), None),
        )
        inner.CopyFrom(node)
        inner.loop.over.CopyFrom(over)
        if bound is not None:
            _bind(checked, inner.loop, bound)
    node.CopyFrom(made)


def _bind(checked: MutableAst, loop: Any, bound: Any) -> None:
    """Let a loop's own variable hold the position that the form binds."""
    bound.loop.result_variable = loop.variable
    for reference in checked.message.references:
        if reference.key == bound.loop.step.id:
            reference.value.name = loop.variable
    bound.loop.step.ident.name = loop.variable
    bound.loop.result.CopyFrom(loop.step)
    loop.step.CopyFrom(bound)
    loop.variable = _NAMES["_index"]


@functools.cache
def _form(text: str) -> tuple[Any, Any]:
    """Return a form and what its names mean."""
    checked = MutableAst(environment(()).compile(text))
    for node in nodes(checked.root):
        for holder, field in ((node.ident, "name"), *((node.loop, name) for name in ("variable", "second", "result_variable"))):
            if getattr(holder, field) in _NAMES:
                setattr(holder, field, _NAMES[getattr(holder, field)])
    for reference in checked.message.references:
        reference.value.name = _NAMES.get(reference.value.name, reference.value.name)
    return checked.root, checked.message.references
