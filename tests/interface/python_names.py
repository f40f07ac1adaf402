"""Public Python names, read from imported modules.

griffe's own loader would let breaks pass: it does not see `A, B = 1, 2`, skips aliases that it can't resolve, and does not notice
that a module fails to import. So griffe only compares the signatures, in `comparison`.
"""

import ast
import dis
import enum
import inspect
import pkgutil
import symtable
from pathlib import Path
from typing import TypeVar

import click
from _pytest.fixtures import getfixturemarker

SPECIAL_METHODS = {f"__{name}__" for name in "call enter exit aenter aexit iter aiter next anext len getitem contains".split()}  # noqa: SIM905


def public_names(dotted):
    """Yield "module:name" for a dotted name; for a module, "module:" and all public names that it defines or lists in `__all__`."""
    module = pkgutil.resolve_name(dotted)
    if not inspect.ismodule(module):
        yield ":".join(dotted.rsplit(".", 1))
        return
    symbols = symtable.symtable(Path(module.__file__).read_text(), module.__file__, "exec").get_symbols()
    assigned = {symbol.get_name() for symbol in symbols if symbol.is_assigned()} & vars(module).keys()
    defined = {name for name in assigned if not isinstance(getattr(module, name), TypeVar)}
    for name in {"", *defined, *getattr(module, "__all__", ())}:
        if not name.startswith("_"):
            yield f"{module.__name__}:{name}"


def items(name):
    """Yield the item of a name and those of its members."""
    try:
        value = pkgutil.resolve_name(name)
    except (ImportError, AttributeError) as error:
        yield f"python {name}", {"error": str(error)}
        return
    yield f"python {name}", _facts(value)
    if inspect.isclass(value):
        for member, member_value in _members(value).items():
            if not member.startswith("_") or member in SPECIAL_METHODS:
                yield f"python {name}.{member}", _facts(member_value)


def _members(cls):
    members = {}
    for base in reversed(cls.__mro__):
        if base.__module__.startswith("moorings_"):
            members |= dict.fromkeys(inspect.get_annotations(base))
            if inspect.isfunction(constructor := vars(base).get("__init__")):
                members |= {step.argval: None for step in dis.get_instructions(constructor) if step.opname == "STORE_ATTR"}
            members |= vars(base)
    return members


def _facts(value):
    if fixture := getfixturemarker(value):
        return {"kind": f"{fixture.scope} fixture {fixture.name or value.__name__}"}
    if isinstance(value, click.Command):
        return {"kind": "command"}
    if inspect.isclass(value):
        return _class_facts(value)
    if not callable(value) and not isinstance(value, classmethod):
        return {"kind": "value"}
    function = inspect.unwrap(value)
    if not inspect.isfunction(function) or not function.__module__.startswith("moorings_"):
        return {"kind": "value"}
    if function.__name__.startswith(("test_", "pytest_")):
        return {"kind": "called by pytest"}  # which passes whatever arguments it asks for
    kind = type(value).__name__ if isinstance(value, classmethod | staticmethod) else "function"
    is_async = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    return {"kind": f"async {kind}" if is_async else kind, "signature": _signature(function)}


def _class_facts(cls):
    bases = sorted(base.__name__ for base in cls.__mro__[1:-1] if base.__module__ != "typing" and not base.__name__.startswith("_"))
    facts = {"kind": "class", "bases": bases}
    if inspect.isabstract(cls):
        facts["required"] = sorted(cls.__abstractmethods__)  # users' subclasses must have them
    if issubclass(cls, tuple):
        facts["length"] = len(getattr(cls, "_fields", ()))  # callers unpack it
    if not issubclass(cls, enum.Enum):
        constructor = cls.__new__ if issubclass(cls, tuple) else cls.__init__
        if inspect.isfunction(constructor) and constructor.__module__ != "typing":
            facts["signature"] = _signature(constructor)
        else:
            facts["signature"] = "(self, *args)" if issubclass(cls, BaseException) else "(self)"
    return facts


def _signature(function):
    parameters = [
        parameter.replace(annotation=parameter.empty, default=_default(parameter.default))
        for parameter in inspect.signature(function).parameters.values()
    ]
    return str(inspect.Signature(parameters)).replace("=Ellipsis", "=...")


def _default(value):
    """Return a default if it is a literal, else `...`: the text of other objects differs from run to run."""
    if value is inspect.Parameter.empty:
        return value
    try:
        return ... if isinstance(value, set) else ast.literal_eval(repr(value))
    except (ValueError, SyntaxError):
        return ...
