"""Generates the changes: every pair of backends, every value of the table, and the removal of each node."""

from __future__ import annotations

import itertools
import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from . import subjects
from .documents import Document, Edits, edited
from .scenes import SCENES
from .table import Backend, Table, Values

SWAP_WORDS = {"server.store": ("store",), "services.dns": ("dns",), "storage": ("storage", "local")}
USUAL_SCENES = {"storage": ("volumes", "full")}


@dataclass(frozen=True, slots=True)
class Change:
    """One thing that a user does to a cluster.

    Attributes:
        start: Edits of the scene's file that give the cluster before the change.
        edits: Edits of that file that give the cluster after it.
        command: The words after `moorings`. By default, the edited file is applied.
        origin: How the lab runs the backend that it starts with.
        untried: Why labs can't try it.
    """

    name: str
    scene: str = "traffic"
    start: Edits = field(default_factory=dict)
    edits: Edits = field(default_factory=dict)
    command: Sequence[str] = ()
    origin: Backend = field(default_factory=Backend)
    like: str = ""
    is_slip: bool = False
    must_succeed: bool = False
    untried: str = ""

    @property
    def lacks(self) -> Sequence[str]:
        """The observers that fail before the change."""
        return (*self.origin.lacks, *(self.origin.lacks_on_a_cloud if self.like else ()))

    @property
    def before(self) -> Document:
        return edited(SCENES[self.scene].document(self.like), self.start)

    @property
    def after(self) -> Document:
        return edited(self.before, self.edits)


REMOVALS = [
    Change(f"node remove {node} [{scene}]", scene, edits={"lab.nodes": None}, command=("node", "remove", node))
    for scene in ("traffic", "volumes")
    for node in ("node-1", "node-2")
]


def generate(table: Table) -> list[Change]:
    """Return all changes. Those that can share a lab follow each other."""
    pairs = [change for section, names in subjects.declarations().items() for change in _pairs(table, section, list(names))]
    changes = [*_by_start(_of_values(table)), *pairs, *REMOVALS]
    return sorted(changes, key=lambda change: (change.like, list(SCENES).index(change.scene)))


def _by_start(changes: Iterable[Change]) -> list[Change]:
    groups = defaultdict(list)
    for change in changes:
        groups[json.dumps(change.before, sort_keys=True)].append(change)
    return [change for group in groups.values() for change in group]


def _of_values(table: Table) -> Iterator[Change]:
    batches = defaultdict(list)
    for key, entry in table.values.items():
        for value in entry.valid:
            change = _of_value(table, key, entry, value)
            if entry.batch:
                batches[entry.batch].append(change)
            else:
                yield change
        for value in entry.slips:
            yield replace(_of_value(table, key, entry, value), is_slip=True)
    for name, members in batches.items():
        if any(member.before != members[0].before for member in members):
            raise ValueError(f"the values of the batch {name} need the same scene and start")
        edits = {path: value for member in members for path, value in member.edits.items()}
        yield replace(members[0], name=f"batch {name}", edits=edits, must_succeed=True)


def _of_value(table: Table, key: str, entry: Values, value: Any) -> Change:
    name = f"{key}={json.dumps(value, separators=(',', ':'))}"
    section, *rest = key.split("/")
    scene = entry.scene or _usual_scenes(section.partition("[")[0])[0]
    if not rest:
        return Change(name, scene, entry.start, {**entry.beside, key: value})
    backend, parameter = rest
    origin = table.backends[f"{section}/{backend}"]
    if not entry.scene and origin.scenes:
        scene = origin.scenes[0]
    start = {**_choice(section, backend, origin, scene, origin.like), **entry.start}
    edits = {**entry.beside, f"{_path(section)}.parameters.{parameter}": value}
    return Change(name, scene, start, edits, origin=replace(origin, lacks=(*origin.lacks, *entry.lacks)), like=origin.like)


def _pairs(table: Table, section: str, backends: Sequence[str]) -> Iterator[Change]:
    variants = [key.partition("/")[2] for key in table.backends if key.startswith(f"{section}/") and "+" in key]
    pairs = [pair for pair in itertools.permutations([*backends, *variants], 2) if _backend(pair[0]) != _backend(pair[1])]
    by_scene = defaultdict(list)
    for source, target in pairs:
        if reason := _obstacle(table, f"{section}/{source}", f"{section}/{target}"):
            yield Change(f"{section}: {source} -> {target}", untried=reason)
            continue
        old, new = (table.backends[f"{section}/{name}"] for name in (source, target))
        for scene in (*(old.scenes or new.scenes or _usual_scenes(section)), *old.also_from):
            by_scene[scene, old.like or new.like].append((source, target))
    for (scene, like), possible in by_scene.items():
        for source, target in _as_walk(possible):
            yield _swap(table, section, source, target, scene, like)


def _swap(table: Table, section: str, source: str, target: str, scene: str, like: str) -> Change:
    old, new = (table.backends[f"{section}/{name}"] for name in (source, target))
    flags = [f"--parameter={name}={json.dumps(value)}" for name, value in new.parameters.items()]
    return Change(
        f"{section}: {source} -> {target} [{scene}]",
        scene,
        start=_choice(section, _backend(source), old, scene, like),
        edits={f"{_path(section)}.backend": _backend(target), f"{_path(section)}.parameters": new.parameters or None},
        command=("swap", *SWAP_WORDS.get(section, (section,)), _backend(target), *flags),
        origin=old,
        like=like,
    )


def _obstacle(table: Table, source: str, target: str) -> str:
    if reason := table.reason(source) or table.reason(target):
        return reason
    platforms = {table.backends[key].like for key in (source, target)} - {""}
    return "a lab is like one cloud only" if len(platforms) > 1 else table.backends[source].no_source


def _as_walk(pairs: Sequence[tuple[str, str]]) -> Iterator[tuple[str, str]]:
    """Yield the pairs so that each begins, if possible, where the last has ended."""
    left = list(pairs)
    place = left[0][0]
    while left:
        pair = next((pair for pair in reversed(left) if pair[0] == place), left[0])
        left.remove(pair)
        place = pair[1]
        yield pair


def _choice(section: str, backend: str, entry: Backend, scene: str, like: str) -> Edits:
    """Return the edits that select a backend. A scene that has it already keeps its own parameters."""
    path = _path(section)
    document = SCENES[scene].document(like)
    if edited(document, {f"{path}.backend": backend}) == document and not entry.parameters:
        return {}
    return {f"{path}.backend": backend, f"{path}.parameters": entry.parameters or None}


def _usual_scenes(section: str) -> Sequence[str]:
    return USUAL_SCENES.get(section, ("traffic",))


def _path(section: str) -> str:
    return "storage[]" if section == "storage" else section


def _backend(variant: str) -> str:
    return variant.partition("+")[0]
