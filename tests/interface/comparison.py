"""Finds what breaks a program of a release. Any change of a fact is a break unless a rule here says that it is compatible."""

import operator
from pathlib import Path
from typing import NamedTuple

import griffe


def _keeps_all(old, new):
    return all(value in new for value in old)


COMPATIBLE = {
    "bases": _keeps_all,
    "enum": _keeps_all,
    "environment": _keeps_all,
    "type": lambda old, new: _keeps_all(old, [*new, *["integer"] * ("float" in new)]),
    "required": lambda old, new: _keeps_all(new, old),
    "minimum": operator.ge,
    "minLength": operator.ge,
    "maximum": operator.le,
}
MAY_GO = {"enum", "type", "required", "minimum", "minLength", "maximum", "pattern"}
MAY_COME = {"default", "repeats"}


class Break(NamedTuple):
    item: str
    problem: str

    def __str__(self):
        return f"{self.item}: {self.problem}"


def breaks(released, current):
    """Return the breaks. What has gone together with its module, class, command or section is not listed again."""
    gone = [item for item in released if item not in current or "error" in current[item]]
    prefixes = tuple(f"{item}{separator}" for item in gone for separator in " .[(")
    modules = [item for item in gone if item.endswith(":")]
    return [
        Break(item, problem)
        for item, facts in released.items()
        if not item.startswith(prefixes) and not any(item != module and item.startswith(module) for module in modules)
        for problem in _problems(facts, current.get(item))
    ]


def _problems(old, new):
    if new is None:
        yield "removed"
    elif "error" in new:
        yield f"can't be imported: {new['error']}"
    else:
        for fact in sorted(old.keys() | new.keys()):
            if fact == "signature" and fact in old and fact in new:
                yield from _signature_problems(old[fact], new[fact])
            elif not _is_compatible(fact, old, new):
                yield f"{fact} was {old.get(fact)!r}, is {new.get(fact)!r}"


def _is_compatible(fact, old, new):
    if fact not in new:
        return fact in MAY_GO
    if fact not in old:
        return fact in MAY_COME
    if fact == "anyOf":
        return all(any(not list(_problems(choice, wider)) for wider in new[fact]) for choice in old[fact])
    return COMPATIBLE.get(fact, operator.eq)(old[fact], new[fact])


def _signature_problems(old, new):
    if old != new:
        modules = [griffe.visit("module", Path("module.py"), f"def function{signature}: ...") for signature in (old, new)]
        for breakage in griffe.find_breaking_changes(*modules):
            parameter = breakage.old_value or breakage.new_value
            yield f"{breakage.kind.value.lower()}: {parameter.name}"
