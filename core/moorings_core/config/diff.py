"""Diff of two cluster files, by field, with the values as written in the file. Pure."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterator, Mapping, Sequence
from fractions import Fraction
from typing import Any, NamedTuple

from moorings_core.base.values.quantity import render
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.topology import LabRouter, LabSwitch, TopologyConfig

from . import published_ports
from .passwords import FIELD as PASSWORD

WORDS = {"cidrs": "CIDRs", "id": "ID", "gc": "GC"}
"""Parts of names that are not written as other words are"""
URL_PASSWORD = re.compile(r"(://[^/:@\s]*:)[^/\s]*@")
DERIVED = ("timing", "topology")
AMOUNTS = ("memory", "disk", "max_size", "container_log_max_size")
DURATION = re.compile(
    r"server\.backups\.(every|maxAge)|kubelet\.(overcommit\.)?\w+(Period|PeriodCriticalPods|Age|Timeout|Delay|Life)(\..+)?"
)
"""The paths whose values are seconds"""
NAMED = ("storage", "addons", "nodes")


class Change(NamedTuple):
    """A field with its values as the file has them; None: it is not there. path: "storage[local].parameters.fsType" for one."""

    path: str
    old: Any
    new: Any

    @property
    def values(self) -> str:
        """Both values, without passwords."""
        if self.path.endswith(f".{PASSWORD}"):
            return f"{'...' if self.old else 'nothing'} -> {'...' if self.new else 'nothing'}"
        if DURATION.fullmatch(self.path):
            return f"{_duration(self.old)} -> {_duration(self.new)}"
        return f"{shown(self.old)} -> {shown(self.new)}"

    def __str__(self) -> str:
        return f"{self.path}: {self.values}"


def changed_fields(old: ClusterConfig, new: ClusterConfig) -> Sequence[Change]:
    """Return the fields that changed, in the order of the file. Entries with a name are compared by it, whatever their order."""
    before, after = ({"metadata": {"name": config.name}, **_plain(config)} for config in (old, new))
    for tree, config in ((before, old), (after, new)):
        tree["lab"] |= _of_topology(config.lab.topology)
    return [change for change in _between("", before, after) if change.path != "name"]


def shown(value: Any) -> str:
    """Return a value as users write it, without passwords."""
    if value is None:
        return "nothing"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, Mapping):
        inner = ", ".join(f"{key}: {'...' if key == PASSWORD else shown(each)}" for key, each in value.items())
        return f"{{{inner}}}"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(shown, value))}]"
    return URL_PASSWORD.sub(r"\1...@", str(value)) if value != "" else '""'


def _duration(seconds: float | None) -> str:
    if not seconds:
        return "nothing" if seconds is None else "0s"
    for unit, length in (("h", 3600), ("m", 60)):
        if seconds % length == 0:
            return f"{seconds // length:.0f}{unit}"
    return f"{seconds:.15g}s"


def _between(path: str, old: Any, new: Any) -> Iterator[Change]:
    if old == new:
        return
    if not isinstance(old, Mapping) or not isinstance(new, Mapping):
        yield Change(path, old, new)
        return
    for key in dict.fromkeys([*old, *new]):
        inner = key if key.startswith("[") else f".{key}"
        yield from _between(f"{path}{inner}".lstrip("."), old.get(key), new.get(key))


def _plain(value: Any) -> Any:
    """Return a part of a configuration as mappings by the file's names; of lists those whose entries have names."""
    if dataclasses.is_dataclass(value):
        return {_written(field.name): _of_field(field.name, getattr(value, field.name)) for field in dataclasses.fields(value)}
    return [_plain(each) for each in value] if isinstance(value, tuple) else value


def _of_field(name: str, value: Any) -> Any:
    if name in AMOUNTS:
        return render(Fraction(value), binary=True)
    if name in NAMED:
        return {f"[{each.name}]": {key: part for key, part in _plain(each).items() if key != "name"} for each in value}
    if name == "mtu":
        return value or "auto"
    if name == "link":
        return str(value) or None
    if name == "ports":
        return [published_ports.written(port) for port in value]
    return None if name in DERIVED else _plain(value)


def _of_topology(topology: TopologyConfig) -> dict[str, object]:
    """Lists keep their order, from which addresses follow. Racks and sites appear as the devices that they stand for."""

    def entry(device: LabSwitch | LabRouter) -> object:
        return {field: value for field, value in dataclasses.asdict(device).items() if value and field not in ("rack", "site")}

    return {
        "switches": list(map(entry, topology.switches)),
        "routers": list(map(entry, topology.routers)),
        "links": {
            "between": [":".join(link.between) for link in topology.router_links],
            **{f"[{':'.join(link.between)}]": str(link.properties) for link in topology.links},
        },
        "ipv6": topology.ipv6,
    }


def _written(name: str) -> str:
    first, *others = name.split("_")
    return "".join([WORDS.get(first, first), *(WORDS.get(word, word.capitalize()) for word in others)])
