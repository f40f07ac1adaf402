"""What a cluster file chooses for one port, and how that section alone is read and replaced. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import asdict, dataclass, field, replace
from functools import lru_cache
from typing import Any

import yaml

from moorings_core.config.cluster_file import parse
from moorings_core.config.parameters import declaration
from moorings_core.config.passwords import put_passwords, take_passwords
from moorings_core.config.yaml_reader import parse_document
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object

RANGES = "ranges"
"""Swapped like a port, although no backend implements it: its fields are in two sections, and change together"""
POD_CIDRS = "podCIDRs"
SERVICE_CIDRS = "CIDRs"
RANGE_SECTIONS = {POD_CIDRS: "network", SERVICE_CIDRS: "services"}
PATHS = {
    "network": ("network",),
    "services": ("services",),
    "dns": ("services", "dns"),
    "storage": ("storage",),
    "cloud": ("cloud",),
    "gateway": ("gateway",),
    "store": ("server", "store"),
    RANGES: (RANGES,),
}
"""The ports, and where the cluster file has them"""
SETTINGS = {
    "network": ("mtu", "swapTo"),
    "dns": ("upstreams", "resolvConf", "allowQueriesFrom", "allowMetricsFrom", "stubDomains", "hosts", "rewrites"),
    "storage": ("default",),
    RANGES: tuple(RANGE_SECTIONS),
}
"""The fields beside `backend` and `parameters` that a swap may change"""


@dataclass(frozen=True, slots=True)
class Choice:
    """A backend and its configuration, spelled as in the cluster file. An empty backend is a storage class that the file lacks."""

    backend: str = ""
    parameters: Mapping[str, Any] = field(default_factory=dict)
    settings: Mapping[str, Any] = field(default_factory=dict)

    @classmethod
    def from_json(cls, tree: Mapping[str, Any]) -> Choice:
        """Return the choice that `to_json` has written."""
        return cls(tree.get("backend") or "", tree.get("parameters") or {}, tree.get("settings") or {})

    def to_json(self) -> Object:
        """Return the fields that are not empty."""
        return {name: value for name, value in asdict(self).items() if value}


@dataclass(frozen=True, slots=True)
class Section:
    """The part of the cluster file that one swap changes. name: the class, for storage."""

    port: str
    name: str = ""

    def __str__(self) -> str:
        return f"storage[{self.name}]" if self.name else ".".join(PATHS[self.port])

    def read(self, text: str) -> Choice:
        """Return what a cluster file chooses here. Raises ConfigError."""
        if self.port == RANGES:
            return _read_ranges(text)
        fields = self._fields(deepcopy(_tree(text)))
        settings = {name: fields[name] for name in SETTINGS.get(self.port, ()) if not _is_default(name, fields.get(name))}
        return Choice(fields.get("backend") or self._default_backend(), fields.get("parameters") or {}, settings)

    def write(self, text: str, choice: Choice) -> str:
        """Return the cluster file with another choice here; comments are lost. Raises ConfigError."""
        tree = deepcopy(_tree(text))
        if self.port == RANGES:
            return _write_ranges(tree, choice)
        if self.port == "storage":
            _update_repetitions(tree["storage"], self.name, choice)
        self._put(tree, choice)
        if self.port == "storage":
            tree["storage"] = [entry for entry in tree["storage"] if entry["backend"]]
            for entry in tree["storage"]:
                if choice.settings.get("default") and entry["name"] != self.name:
                    entry.pop("default", None)
        return yaml.safe_dump(tree, sort_keys=False)

    def split_passwords(self, choice: Choice) -> tuple[Choice, dict[str, str]]:
        """Return a choice without its passwords, and those by their names in the cluster's Secret."""
        tree: Object = {}
        fields = self._put(tree, choice)
        passwords = take_passwords(tree)
        return replace(choice, parameters=fields.get("parameters", {})), passwords

    def with_passwords(self, choice: Choice, passwords: Mapping[str, str]) -> Choice:
        """Return a choice with the passwords that it lacks."""
        tree: Object = {}
        fields = self._put(tree, choice)
        put_passwords(tree, passwords)
        return replace(choice, parameters=fields.get("parameters", {}))

    def _put(self, tree: Object, choice: Choice) -> Object:
        fields = self._fields(tree)
        for name in ("parameters", *SETTINGS.get(self.port, ())):
            fields.pop(name, None)
        fields.update(deepcopy(dict(choice.settings)), backend=choice.backend)
        if choice.parameters:
            fields["parameters"] = deepcopy(dict(choice.parameters))
        return fields

    def _fields(self, tree: Object) -> Object:
        """Return this section's mapping in a file, after adding it if it is missing."""
        if self.port == "storage":
            entries: list[Object] = tree.setdefault("storage", [])
            if all(entry["name"] != self.name for entry in entries):
                entries.append({"name": self.name})
            return next(entry for entry in entries if entry["name"] == self.name)
        for name in PATHS[self.port]:
            tree[name] = dict(tree.get(name) or {})
            tree = tree[name]
        return tree

    def _default_backend(self) -> str:
        section: object = ClusterConfig()
        for name in PATHS[self.port]:
            section = getattr(section, name)
        return str(getattr(section, "backend", ""))


def config_of(text: str) -> ClusterConfig:
    """Read a cluster file whatever is installed here: a backend that a node lacks is its port's problem alone. Raises ConfigError."""
    return parse(parse_document(text, "cluster.yaml"))


def _read_ranges(text: str) -> Choice:
    """Defaults are spelled out, so that a file which omits a range equals one that names the same."""
    pods, services = _ranges(text)
    return Choice(RANGES, settings={POD_CIDRS: list(pods), SERVICE_CIDRS: list(services)})


@lru_cache(maxsize=2)
def _ranges(text: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    config = config_of(text)
    return config.network.pod_cidrs, config.services.cidrs


def _write_ranges(tree: Object, choice: Choice) -> str:
    for name, section in RANGE_SECTIONS.items():
        fields = tree[section] = dict(tree.get(section) or {})
        fields.pop(name, None)
        if name in choice.settings:
            fields[name] = deepcopy(choice.settings[name])
    return yaml.safe_dump(tree, sort_keys=False)


def _update_repetitions(entries: list[Object], name: str, choice: Choice) -> None:
    """Later classes of a backend may repeat the shared parameters of its first one. They follow it, or neither could ever change."""
    sharing = [entry for entry in entries if entry["backend"] == choice.backend]
    if len(sharing) < 2 or sharing[0]["name"] != name or (declared := declaration("storage", choice.backend)) is None:
        return
    shared = {parameter.name for parameter in declared.parameters if parameter.shared}
    for entry in sharing[1:]:
        for key in shared & entry.get("parameters", {}).keys():
            if key in choice.parameters:
                entry["parameters"][key] = deepcopy(choice.parameters[key])
            else:
                del entry["parameters"][key]


def _is_default(setting: str, value: object) -> bool:
    return value is None if setting == "swapTo" else not value or (setting, value) == ("mtu", "auto")


@lru_cache(maxsize=2)
def _tree(text: str) -> Object:
    """Return a valid file as a tree, with the defaults of its storage classes spelled out."""
    classes = [{name: value for name, value in asdict(entry).items() if value} for entry in config_of(text).storage]
    return {**(yaml.safe_load(text) or {}), "storage": classes}
