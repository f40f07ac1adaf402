"""The fields in which two cluster files differ, and how a running cluster follows each. Pure."""

import re
from collections.abc import Collection, Mapping, Sequence
from enum import IntEnum
from typing import NamedTuple

from moorings_core.clusters.restarts.settings import OF_AGENTS, OF_SERVERS, RANGE_FIELDS, is_within
from moorings_core.config.diff import Change, changed_fields
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.topology import MAIN_SWITCH
from moorings_core.swaps.choice import PATHS, RANGES, SETTINGS, Section


class ApplyMethod(IntEnum):
    """How a change is applied."""

    OBJECT = 1
    """by a change of an object in the API"""
    SWAP = 2
    """by swapping a backend"""
    SERVER = 3
    """by a restart of the server's process, which takes a second"""
    AGENTS = 4
    """by a restart of the agents; pods keep running"""
    NODE = 5
    """at the node's next start, which is up to the user"""
    PORTS = 6
    """when `up` and `apply` open and close this machine's ports and the lab's way out, and set its links"""
    NEVER = 7
    """only in a new lab"""
    MEMBER = 8
    """by adding a node, or draining and removing it, which `apply` does and `up` does not"""


class PlannedChange(NamedTuple):
    """A change, how it is applied, and advice for the user."""

    change: Change
    method: ApplyMethod
    advice: str = ""

    def __str__(self) -> str:
        return f"{self.change}{f': {self.advice}' if self.advice else ''}"


class NotChangeable(MooringsError):
    """A cluster file has changes that a running lab can't follow; the text lists them with what to do. Nothing was changed."""


NEW_LAB = "only in a new lab: `moorings down {lab}`, then `moorings up -f FILE`"
NEW_CLUSTER = "only in a new cluster"
FIXED = (
    (r"metadata\.name|server\.port", "certificates and kubeconfigs have it"),
    (r"network\.(nodePrefix|allocateNodeCIDRs)", "nodes and pods have their addresses from it"),
    (r"services\.nodePorts", "Services have their ports from it"),
    (r"services\.dns\.domain", "running pods have it in their resolv.conf"),
    (r"runtime\.backend", "running containers belong to the runtime"),
    (r"lab\.simulation\.podCIDRs", "simulated nodes and pods have their addresses from it"),
    (r"lab\.kubernetes\.(upstream|source|kubeProxy|coreDNS|backends)", "the lab's programs follow from it"),
    (r"lab\.subnet", "nodes have their addresses from it"),
    (r"lab\.(switches|routers|links\.between|ipv6|nodes\[[^]]+\]\.switches)", "addresses and routes follow from it"),
    (r"lab\.profile", "all nodes' leases and timers follow it"),
    (r"lab\.nodes\[[^]]+\]\.roles", "the store is on the server's disk"),
    (r"lab\.nodes\[[^]]+\]\.disk", "a node's disk can't be changed after the node is created"),
)
"""Why fields can't change"""
RESTARTS = {ApplyMethod.SERVER: OF_SERVERS, ApplyMethod.AGENTS: OF_AGENTS}
RULES: Sequence[tuple[str, ApplyMethod, str]] = (
    (r"lab\.nodes\[[^]]+\]\.labels(\..*)?", ApplyMethod.OBJECT, ""),
    (r"lab\.nodes\[[^]]+\]\.ports|lab\.(egress|hostPorts)", ApplyMethod.PORTS, ""),
    (r"lab\.nodes\[[^]]+\]\.link|lab\.links\[[^]]+\]", ApplyMethod.PORTS, "changes the link in place"),
    (r"lab\.images", ApplyMethod.OBJECT, "loads the images that are new in the list"),
    (r"lab\.manifests", ApplyMethod.OBJECT, "applies the files that are new in the list"),
    (
        r"lab\.mounts|lab\.kubernetes\.flags(?:\..*)?",
        ApplyMethod.NODE,
        "from each node's next start: `moorings node poweroff {lab}/NODE`, then `moorings node start {lab}/NODE`",
    ),
    (
        r"lab\.nodes\[([^]]+)\]\.(cpu|memory)",
        ApplyMethod.NODE,
        "from its next start: `moorings node poweroff {lab}/{0}`, then `moorings node start {lab}/{0}`",
    ),
)


def plan(old: ClusterConfig, new: ClusterConfig, lab: str, present: Collection[str]) -> Sequence[PlannedChange]:
    """Return how each change of a file is applied. lab: "" on hosts; present: the lab's nodes, including added ones. Pure."""
    changes = [change for change in changed_fields(old, new) if not is_within(change.path, ["machines"])]
    steps = [_step(change, lab) for change in changes if not _is_done(change, present)]
    return [_without_restart(step, lab) for step in steps] if new.lab.kubernetes.upstream else steps


def _without_restart(step: PlannedChange, lab: str) -> PlannedChange:
    if is_within(step.change.path, RANGE_FIELDS):
        reason = "upstream's API server never changes a Node's podCIDRs, and takes the cluster's ranges from its flags"
        return PlannedChange(step.change, ApplyMethod.NEVER, f"{NEW_LAB.format(lab=lab)} ({reason})")
    if step.method not in RESTARTS:
        return step
    return PlannedChange(step.change, ApplyMethod.NEVER, f"{NEW_LAB.format(lab=lab)} (only moorings' core restarts with new settings)")


def swapped_section(path: str) -> Section | None:
    """Return the section whose swap changes a field; None if no swap does."""
    if entry := re.match(r"storage\[([^]]+)\]", path):
        return Section("storage", entry[1])
    if is_within(path, RANGE_FIELDS):
        return Section(RANGES)
    for section in map(Section, PATHS):
        if is_within(path, [f"{section}.{name}" for name in ("backend", "parameters", *SETTINGS.get(section.port, ()))]):
            return section
    return None


def _is_done(change: Change, present: Collection[str]) -> bool:
    """Whether `moorings node add` or `remove` has done a change already."""
    return bool(node_of(change)) and (node_of(change) in present) is (change.new is not None)


def require_possible(steps: Sequence[PlannedChange], lab: str) -> None:
    """Raise NotChangeable with all changes that a running lab can't follow."""
    refused = [str(step) for step in steps if step.method is ApplyMethod.NEVER]
    if refused:
        listed = "\n  ".join(refused)
        raise NotChangeable(f"lab {lab} exists and can't follow these changes of its cluster file; nothing was changed:\n  {listed}")


def with_members(steps: Sequence[PlannedChange]) -> list[PlannedChange]:
    """Return steps in which nodes other than the server come and go."""
    return [PlannedChange(each.change, ApplyMethod.MEMBER) if _is_member(each.change) else each for each in steps]


def node_of(change: Change) -> str:
    """Return the name of the node that comes or goes by a change, or ""."""
    found = re.fullmatch(r"lab\.nodes\[([^]]+)\]", change.path)
    return found[1] if found else ""


def _is_member(change: Change) -> bool:
    return bool(node_of(change)) and "server" not in (change.new or change.old)["roles"]


def restarts(steps: Sequence[PlannedChange]) -> list[ApplyMethod]:
    """Return which processes have to read the file again, the server first."""
    return [method for method, sections in RESTARTS.items() if any(is_within(step.change.path, sections) for step in steps)]


def _step(change: Change, lab: str) -> PlannedChange:
    if node_of(change):
        return _of_node(change, lab)
    if swapped_section(change.path):
        return PlannedChange(change, ApplyMethod.SWAP)
    for pattern, how, advice in RULES:
        if found := re.fullmatch(pattern, change.path):
            return PlannedChange(change, how, advice.format(*(group or "" for group in found.groups()), lab=lab or "LAB"))
    why = "".join(f" ({reason})" for pattern, reason in FIXED if re.fullmatch(pattern, change.path))
    methods = [method for method, sections in RESTARTS.items() if is_within(change.path, sections)]
    if methods and not why:
        return PlannedChange(change, methods[-1], "the servers restart, too" if len(methods) > 1 else "")
    return PlannedChange(change, ApplyMethod.NEVER, f"{NEW_LAB.format(lab=lab) if lab else NEW_CLUSTER}{why}")


def _of_node(change: Change, lab: str) -> PlannedChange:
    """Nodes are made and removed by verbs of their own, which move pods away and wait."""
    node = node_of(change)
    verb = "remove" if change.new is None else "add"
    wanted = change.new or {}
    if wanted and not wanted["roles"]:
        return PlannedChange(change, ApplyMethod.NEVER, "`moorings apply -f FILE` adds a host")
    options = [f"--{field} {wanted[field]}" for field in ("cpu", "memory", "disk") if wanted.get(field) not in (None, 0, "0")]
    options += [f"--switch {switch}" for switch in wanted.get("switches", ()) if wanted["switches"] != [MAIN_SWITCH]]
    options += [f"--label {key}={value}" for key, value in (wanted.get("labels") or {}).items()]
    return PlannedChange(change, ApplyMethod.NEVER, f"first `{' '.join(['moorings node', verb, f'{lab}/{node}', *options])}`")


def labels(change: Change) -> tuple[str, Mapping[str, str | None]]:
    """Return the node and its labels as a merge patch has them, None for those that go."""
    found = re.fullmatch(r"lab\.nodes\[([^]]+)\]\.labels(?:\.(.+))?", change.path)
    assert found
    if found[2]:
        return found[1], {found[2]: change.new}
    return found[1], {**dict.fromkeys(change.old or {}), **(change.new or {})}
