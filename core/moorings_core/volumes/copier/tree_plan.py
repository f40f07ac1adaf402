"""Plan for the names of a target: what is removed, and which files are kept although all their names change. Pure."""

import stat
from collections.abc import Mapping
from typing import NamedTuple

from .tree import Identity

Names = Mapping[str, Identity]
"""Files by path, directories before what is in them"""


class NamePlan(NamedTuple):
    """set_aside: a present name of each file that is renamed; removed: in this order; holders: a name that stays of each other file."""

    set_aside: Mapping[Identity, str]
    removed: list[str]
    holders: dict[Identity, str]


def plan_names(present: Names, wanted: Names) -> NamePlan:
    """Return what leaves only wanted names in a target. A file that was renamed or linked is not copied a second time."""
    removed = [path for path, identity in present.items() if not _stays(identity, wanted.get(path))]
    holders = {identity: path for path, identity in present.items() if identity.kind != stat.S_IFDIR and wanted.get(path) == identity}
    lost = {present[path]: path for path in removed if present[path].kind == stat.S_IFREG and present[path] not in holders}
    set_aside = {identity: lost[identity] for identity in wanted.values() if identity in lost} if lost else {}
    return NamePlan(set_aside, removed[::-1], holders)


def pair_files(present: Names, wanted: Names) -> dict[Identity, Identity]:
    """Return, for regular files of a target that was filled from another mount or by another process, which file each is taken for.

    Files with a name in common are paired, each at most once: their bytes are compared afterwards.
    """
    pairs: dict[Identity, Identity] = {}
    taken: set[Identity] = set()
    for path, identity in wanted.items():
        there = present.get(path)
        if there is not None and there.kind == identity.kind == stat.S_IFREG and there not in pairs and identity not in taken:
            pairs[there] = identity
            taken.add(identity)
    return pairs


def _stays(present: Identity, wanted: Identity | None) -> bool:
    return present == wanted or (wanted is not None and present.kind == wanted.kind == stat.S_IFDIR)
