"""CEL environments: variables, the language's extensions and Kubernetes' functions."""

from __future__ import annotations

import functools
import json
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from cel_expr_python import cel
from google.protobuf import any_pb2, descriptor_pool, duration_pb2, struct_pb2, timestamp_pb2, wrappers_pb2

from .library.declare import OPAQUE, Overload, declared, describe
from .optionals import OPTIONAL, hidden
from .runtime_cost import metered

CHECKED = ("cel.lib.ext.comprev2", "sets", "optional", "lists")
"""Extensions that clients may use"""
EXTENSIONS = (*CHECKED, "bindings", "encoders", "math")
OPTIONAL_TYPE = "optional_type"
_ORDER = {"_<_": "less", "_<=_": "less_equals", "_>_": "greater", "_>=_": "greater_equals"}
_NUMBERS = {"int": "int64", "uint": "uint64", "double": "double"}
_ORDERED = _NUMBERS | {name: name for name in ("bool", "string", "bytes", "timestamp", "duration")}
Described = dict[str, Any]
"""A type in the words of cel's environment files: `map string list string` has two parameters"""
_PLAIN = {name: getattr(cel.Type, name.upper()) for name in ("dyn", "bool", "int", "double", "string", "bytes", "timestamp", "duration")}
_WELL_KNOWN = (struct_pb2, timestamp_pb2, duration_pb2, any_pb2, wrappers_pb2)


def new_pool() -> descriptor_pool.DescriptorPool:
    """Return a pool with the well-known types and Kubernetes' own."""
    pool = descriptor_pool.DescriptorPool()
    for module in _WELL_KNOWN:
        pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb)
    describe(pool)
    return pool


@functools.lru_cache(maxsize=256)
def environment(variables: tuple[tuple[str, str], ...], extra: tuple[Overload, ...] = ()) -> Any:
    """Return an environment for variables of types that are named in CEL. extra: functions beside Kubernetes' own."""
    return build(new_pool(), {name: _type(text) for name, text in variables}, extra)


@functools.lru_cache(maxsize=8)
def compiler(variables: tuple[tuple[str, str], ...], extra: tuple[Overload, ...]) -> Any:
    """Return what compiles for an `environment` with extra overloads.

    The library evaluates further overloads of an operator, but does not compile with them: here such an operator takes any operands.
    """
    operators = {each.name: replace(each, parameters=("dyn",) * len(each.parameters), gives="dyn") for each in extra if each.is_operator}
    config = _config((*(each for each in extra if not each.is_operator), *operators.values()), tuple(operators))
    return _new_environment(new_pool(), config=config, variables={name: _type(text) for name, text in variables})


def _new_environment(pool: descriptor_pool.DescriptorPool, **parts: Any) -> Any:
    """The ANTLR parser words syntax errors as upstream does; the default one does not."""
    return cel.NewEnv(pool, options=cel.Options(enable_pratt_parser=False), **parts)


def build(pool: descriptor_pool.DescriptorPool, variables: dict[str, Any], extra: tuple[Overload, ...] = ()) -> Any:
    """Return an environment over a pool of message types."""
    implementations = {each.id: metered(each) for each in (*declared, *hidden(), *extra) if not each.gives.startswith(OPTIONAL)}
    return _new_environment(pool, config=_config(extra), variables=variables, function_impls=implementations)


def checking(pool: descriptor_pool.DescriptorPool, variables: dict[str, Described], extensions: Sequence[str] = ()) -> Any:
    """Return an environment that only checks: it knows what clients may use, and orders numbers of different types.

    extensions: further ones.
    """
    optional = [{"name": name, **kind} for name, kind in variables.items() if kind["type_name"] == OPTIONAL_TYPE]
    others = {name: _made(kind) for name, kind in variables.items() if kind["type_name"] != OPTIONAL_TYPE}
    return _new_environment(pool, config=_checking_config(tuple(extensions), json.dumps(optional)), variables=others)


@functools.lru_cache(maxsize=32)
def _checking_config(extensions: tuple[str, ...], optional: str) -> Any:
    """Return what many such environments have in common: to read it takes ten times as long as to make one of them.

    optional: variables of optional types, which can only be declared here, as JSON.
    """
    config = {
        "name": "checking",
        "stdlib": {"exclude_functions": [{"name": name} for name in _ORDER]},
        "extensions": [{"name": name} for name in (*CHECKED, *extensions)],
        "functions": [*_functions(declared), *_comparisons()],
        "variables": json.loads(optional),
    }
    return cel.NewEnvConfigFromYaml(json.dumps(config))


@functools.cache
def _comparisons() -> list[dict[str, Any]]:
    """Return the operators that order values; the library's own order a number only among those of its type."""
    mixed = [(a, b) for a in _NUMBERS for b in _NUMBERS if a != b]
    made = []
    for operator, word in _ORDER.items():
        overloads = [_order(f"{word}_{name}", kind, kind) for kind, name in _ORDERED.items()]
        overloads += [_order(f"{word}_{_NUMBERS[a]}_{_NUMBERS[b]}", a, b) for a, b in mixed]
        made.append({"name": operator, "overloads": overloads})
    return made


def _order(name: str, left: str, right: str) -> dict[str, Any]:
    return {"id": name, "args": [described(left), described(right)], "return": described("bool")}


@functools.cache
def _config(extra: tuple[Overload, ...], excluded: tuple[str, ...] = ()) -> Any:
    functions = _functions((*declared, *hidden(), *extra))
    document = {"name": "kubernetes", "extensions": [{"name": name} for name in EXTENSIONS], "functions": functions}
    standard = {"stdlib": {"exclude_functions": [{"name": name} for name in excluded]}} if excluded else {}
    return cel.NewEnvConfigFromYaml(json.dumps(document | standard))


def _functions(known: Sequence[Overload]) -> list[dict[str, Any]]:
    names = list(dict.fromkeys(overload.name for overload in known))
    return [{"name": name, "overloads": [_overload(o) for o in known if o.name == name]} for name in names]


def _overload(overload: Any) -> dict[str, Any]:
    parameters = [_words(text.split()) for text in overload.parameters]
    made: dict[str, Any] = {"id": overload.id, "return": _words(overload.gives.split())}
    if overload.receiver:
        made["target"], parameters = parameters[0], parameters[1:]
    if parameters:
        made["args"] = parameters
    return made


def _words(words: list[str]) -> Described:
    match words:
        case ["list", *rest]:
            return described("list", _words(rest))
        case ["optional", *rest]:
            return described(OPTIONAL_TYPE, _words(rest))
        case ["map", key, *rest]:
            return described("map", described(key), _words(rest))
    return described(words[0])


def described(name: str, *parameters: Described) -> Described:
    """Return a type of this name with these parameters."""
    return {"type_name": name, "params": list(parameters)} if parameters else {"type_name": name}


def _type(text: str) -> Any:
    if text in _PLAIN:
        return _PLAIN[text]
    if text not in OPAQUE:
        raise ValueError(f"no type {text!r} for a variable")
    return cel.Type(text)


def _made(kind: Described) -> Any:
    """Return a described type as the library has it."""
    name, parameters = kind["type_name"], [_made(parameter) for parameter in kind.get("params", ())]
    match name:
        case "list":
            return cel.Type.List(*parameters)
        case "map":
            return cel.Type.Map(*parameters)
    return _PLAIN.get(name) or cel.Type(name)
