"""The Go templates of stages, with Sprig's functions and kwok's. Source: kwok's pkg/utils/gotpl, and the funcMap of its controllers."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Mapping, Sequence
from contextvars import ContextVar
from typing import Any, NamedTuple

import gotpl
import orjson
import yaml
from gotpl.funcs import sprig

from moorings_core.kubernetes.simulated_nodes.addresses import NodeAddresses
from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.kubernetes.simulated_nodes.node_objects import CONDITIONS, VERSION
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.timestamps import unix_stamp

from .fields import Fields

BUDGET = gotpl.ExecutionBudget(max_output_chars=1 << 20, max_iterations=10_000, max_template_depth=50, max_function_calls=50_000)
OUTSIDE = ("env", "expandenv", "getHostByName")
"""Sprig's functions that would show the server's environment, or block its event loop"""
NETWORK = {"type": "NetworkUnavailable", "status": "False", "reason": "RouteCreated", "message": "the node is simulated"}
STARTED = unix_stamp(time.time())
Functions = Mapping[str, Callable[..., object]]


class Subject(NamedTuple):
    """What a template is rendered for. addresses: those of the node, or of the pod's node; now: Unix time."""

    object: Object
    addresses: NodeAddresses
    now: float


_subject: ContextVar[Subject] = ContextVar("subject")


class _Loader(yaml.CSafeLoader):
    """Reads YAML as JSON has it: a timestamp stays a string."""


_Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda loader, node: node.value)


def _quote(value: object) -> str:
    return json.dumps(value if isinstance(value, str) else json.dumps(value, separators=(",", ":"), sort_keys=True))


def _yaml(value: object, indent: int = 0) -> str:
    text: str = yaml.dump(value, Dumper=yaml.CSafeDumper).removesuffix("...\n")
    return f"\n{text}".replace("\n", "\n" + "  " * indent) if indent > 0 else text


def _node_ips(*_: object) -> Sequence[str]:
    return _subject.get().addresses.own


def _pod_ips(*_: object) -> Sequence[str]:
    return _subject.get().addresses.of_pod(_subject.get().object)


COMMON: Functions = {name: function for name, function in sprig.text_func_map().items() if name not in OUTSIDE} | {
    "Quote": _quote,
    "YAML": _yaml,
    "Now": lambda: unix_stamp(_subject.get().now),
    "StartTime": lambda: STARTED,
    "Version": lambda: VERSION,
    "NodeConditions": lambda: [dict(each) for each in (CONDITIONS[-1], *CONDITIONS[:-1], NETWORK)],
}
ON_NODES: Functions = {**COMMON, "NodeIP": lambda: _node_ips()[0]}
FUNCTIONS: dict[str, Functions] = {
    "Node": {**ON_NODES, "NodeName": lambda: name_of(_subject.get().object), "NodePort": lambda: 0},
    "Pod": {
        **ON_NODES,
        "NodeIPWith": lambda *_: _node_ips()[0],
        "NodeIPsWith": _node_ips,
        "PodIP": lambda: _pod_ips()[0],
        "PodIPWith": lambda *_: _pod_ips()[0],
        "PodIPsWith": _pod_ips,
    },
}
"""By kind. Those for addresses answer for the object at hand, whatever their arguments name"""


class Template:
    """The template in a field of a stage. Raises StageError."""

    def __init__(self, fields: Fields, name: str, kind: str) -> None:
        self._path = f"{fields.path}.{name}"
        try:
            self._compiled = gotpl.Template(fields.get(name, "").strip(), functions=FUNCTIONS.get(kind, COMMON), budget=BUDGET)
        except gotpl.TemplateError as error:
            raise fields.fail(name, str(error)) from error

    def render(self, subject: Subject) -> Any:
        """Return the YAML that it writes, as a JSON tree. It works on a copy: Sprig's `set` changes its argument. Raises StageError."""
        token = _subject.set(subject)
        try:
            return yaml.load(self._compiled.render(orjson.loads(orjson.dumps(subject.object))), _Loader)  # noqa: S506
        except (gotpl.TemplateError, yaml.YAMLError) as error:
            raise StageError(f"{self._path}: {error}") from error
        finally:
            _subject.reset(token)
