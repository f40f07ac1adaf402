"""The sections of the cluster file that a process reads only as it starts. Pure."""

from __future__ import annotations

from collections.abc import Collection, Mapping

import yaml

from moorings_core.config.diff import changed_fields
from moorings_core.ports.cluster import ClusterConfig

OF_AGENTS = ("kubelet", "runtime.parameters", "addons")
OF_SERVERS = (
    *(f"server.{name}" for name in ("audit", "backups", "oidc", "podSecurity", "encryption", "run", "scheduler", "featureGates")),
    "server.address",
    "server.certificateNames",
    "server.clusterBackups",
    "addons",
    "lab.simulated",
    "lab.simulation",
)
RANGE_FIELDS = ("network.podCIDRs", "services.CIDRs")
"""A swap changes them, and its record then counts in place of a server's own file"""
WRITTEN_IN = {"lab.simulated": "lab.nodes"}
"""Sections that have another path in the file than in a diff"""
Settings = Mapping[str, object]
"""Sections by their paths, as the file spells them; None for one that it lacks"""


def is_within(path: str, sections: Collection[str]) -> bool:
    """Whether a field is one of these sections or a part of one."""
    return any(path == section or path.startswith((f"{section}.", f"{section}[")) for section in sections)


def differing(one: ClusterConfig, other: ClusterConfig, sections: Collection[str]) -> list[str]:
    """Return the paths of the fields of these sections that differ."""
    return [change.path for change in changed_fields(one, other) if is_within(change.path, sections)]


def settings_of(text: str, sections: Collection[str]) -> Settings:
    """Return sections of a valid cluster file."""
    tree = yaml.safe_load(text) or {}
    settings = {}
    for section in sections:
        parent, _, name = WRITTEN_IN.get(section, section).rpartition(".")
        settings[section] = (tree.get(parent) or {} if parent else tree).get(name)
    return settings


def with_settings(text: str, settings: Settings) -> str:
    """Return a valid cluster file with these sections. Its comments are lost unless nothing changes."""
    present = settings_of(text, settings)
    if present == settings:
        return text
    tree = yaml.safe_load(text) or {}
    for section, value in settings.items():
        if value == present[section]:
            continue  # an empty `lab` would switch on a lab's timers
        parent, _, name = WRITTEN_IN.get(section, section).rpartition(".")
        place = tree
        if parent:
            place = tree[parent] = tree.get(parent) or {}
        if value is None:
            del place[name]
        else:
            place[name] = value
    return yaml.safe_dump(tree, sort_keys=False)
