"""Nodes that were added to or removed from a lab after its creation: stored alongside the cluster file, which stays unchanged."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, replace
from typing import Any

from moorings_core.base import atomic_files
from moorings_core.ports.cluster import ClusterConfig, LabNode
from moorings_core.ports.links import LinkProperties
from moorings_labs.layout import Layout


@dataclass(frozen=True, slots=True)
class NodeOverrides:
    """Differences from the nodes of the cluster file."""

    added: tuple[LabNode, ...] = ()
    removed: tuple[str, ...] = ()

    def of(self, nodes: tuple[LabNode, ...]) -> tuple[LabNode, ...]:
        """Return the lab's nodes, given those of the cluster file."""
        own = {node.name for node in self.added}
        return (*(node for node in nodes if node.name not in self.removed and node.name not in own), *self.added)

    def with_node(self, node: LabNode) -> NodeOverrides:
        """Return the members with another node."""
        return replace(self, added=(*self.added, node))

    def beside(self, nodes: tuple[LabNode, ...]) -> NodeOverrides:
        """Return the overrides without the added nodes that a cluster file has by now: it says what they are."""
        names = {node.name for node in nodes} & {node.name for node in self.added}
        return NodeOverrides(tuple(each for each in self.added if each.name not in names), tuple(n for n in self.removed if n not in names))

    def without(self, name: str) -> NodeOverrides:
        """Return the overrides without a node, wherever it was defined."""
        kept = tuple(node for node in self.added if node.name != name)
        return NodeOverrides(kept, tuple(dict.fromkeys((*self.removed, name))))


def load(layout: Layout) -> NodeOverrides:
    """Read what is kept of a lab."""
    file = layout.root / "members.json"
    if not file.exists():
        return NodeOverrides()
    raw = json.loads(file.read_text())
    return NodeOverrides(tuple(map(_node, raw["added"])), tuple(raw["removed"]))


def _node(fields: dict[str, Any]) -> LabNode:
    node = LabNode(**fields)
    return replace(node, roles=tuple(node.roles), switches=tuple(node.switches), link=LinkProperties(**fields.get("link", {})))


def _fields(node: LabNode) -> dict[str, Any]:
    """Defaults are left out."""
    defaults = asdict(LabNode(""))
    return {field: value for field, value in asdict(replace(node, ports=())).items() if field == "roles" or value != defaults[field]}


def save(layout: Layout, members: NodeOverrides) -> None:
    """Keep it."""
    added = list(map(_fields, members.added))
    atomic_files.write(layout.root / "members.json", json.dumps({"added": added, "removed": members.removed}).encode())


def apply(layout: Layout, config: ClusterConfig) -> ClusterConfig:
    """Return a lab's configuration with the nodes that it has."""
    return replace(config, lab=replace(config.lab, nodes=load(layout).of(config.lab.nodes)))
