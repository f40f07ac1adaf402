"""Leak check: finds links, mounts, processes and other resources that labs have left on this machine.

Reads only. A resource carries the id of the lab whose name or path it bears ("" where it bears none); `leftovers` finds what belongs to
labs that are gone, `difference` finds everything that was added or removed between two calls, by any program.
"""

import functools
import os
import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from moorings_core.kernel import loop_devices, namespaces, proc_files
from moorings_core.kernel.mounts import mount_table
from moorings_core.kernel.nftables import libnftables as nft
from moorings_core.kernel.rtnetlink import Connection, connect
from moorings_labs import layout
from moorings_labs.layout import PREFIX, Layout
from moorings_labs.rootless import mode as rootless

CGROUPS = Path("/sys/fs/cgroup")
NETNS = Path("/run/netns")
RUN = Path("/run/moorings")
PLACES = ("/run/containerd", "/run/moorings", "/var/lib/moorings", "/var/lib/containerd", "/var/lib/cni", "/etc/cni", "/opt/cni")
PROGRAMS = re.compile(r"containerd|runc|crun|moorings")
NAMED = re.compile(rf"\b{PREFIX}-([0-9a-f]{{4}})\b")
LOCK = re.compile(r"\..*\.lock")
"""A lab's lock, which is there while a command changes the lab"""
DELETED_VOLUME = re.compile(r"/vol-[0-9a-f]{32}-[0-9a-f-]{36} \(deleted\)$")
"""The file of a pool's volume, which its driver deletes only after it has detached the loop device"""
UNKNOWN_LAB = "?"
IP4 = 2
IP6 = 10


@dataclass(frozen=True, order=True, slots=True)
class Resource:
    """One thing on the machine. kind: link, address, route, table, namespace, mount, loop, cgroup, process or file."""

    kind: str
    name: str
    lab: str = ""


def read() -> set[Resource]:
    """Return the resources in the machine's own namespaces. Blocks: use a thread."""
    owner = Owner()
    found: set[Resource] = set()
    with connect() as connection:
        found |= set(_network(connection, owner))
    found |= {Resource("table", line.removeprefix("table ")) for line in nft.run_sync("list tables").splitlines()}
    found |= {Resource("namespace", p.name, owner.of(p.name)) for p in _children(NETNS)}
    found |= {Resource("mount", m.path, owner.of(m.path)) for m in mount_table() if _is_own_mount(m.path)}
    if not rootless.is_active():
        found |= set(_loops(owner))
    if not rootless.lacks_cgroups():
        found |= {Resource("cgroup", name, owner.of(name)) for name in _cgroups()}
    found |= set(_processes(owner))
    return found | {Resource("file", name, owner.of(name)) for name in _files()}


def leftovers(resources: Iterable[Resource], living: Collection[str]) -> list[Resource]:
    """Return the resources of labs that no longer exist; living: the ids of those that do."""
    return sorted(r for r in resources if r.lab and r.lab not in living)


def difference(before: set[Resource], after: set[Resource], living: Collection[str] = ()) -> list[str]:
    """Return a line for each added (+) or removed (-) resource, except those of existing labs."""
    lines = [("+", r) for r in after - before] + [("-", r) for r in before - after]
    return [f"{sign} {r.kind} {r.name}" for sign, r in sorted(lines) if r.lab not in living or not r.lab]


def living() -> set[str]:
    """Return the ids of existing labs, including those running below another MOORINGS_LAB_ROOT."""
    return {Layout(state.name, state.number).id for state in layout.all_labs()} | labs_under_other_roots().keys()


def labs_under_other_roots() -> dict[str, Path]:
    """Return the directories of running labs below other roots, by id: a lab here that had the same would share all that bears it."""
    found: dict[str, Path] = {}
    for entry in _process_directories():
        try:
            words = (entry / "cmdline").read_bytes().decode(errors="replace").split("\0")
        except OSError:
            continue  # gone meanwhile
        file = Path(next((word for word in words if word.endswith("/init.json")), "/"))
        if file.parent.parent.name != "nodes" or not (directory := file.parents[2]).joinpath("state.json").exists():
            continue
        if directory.parent != layout.root():
            found[Layout(directory.name, 0).id] = directory
    return found


def processes_of(lab: str, words: str) -> list[int]:
    """Return the ids of a lab's processes whose command line holds some words."""
    return [int(r.name.split(" ", 1)[0]) for r in _processes(Owner()) if r.lab == lab and words in r.name]


class Owner:
    """Finds the lab that a name or path belongs to: by the id in it, by the lab's directory, or by its directory of sockets."""

    def __init__(self) -> None:
        self._roots = {layout.root(), *(directory.parent for directory in labs_under_other_roots().values())}

    def of(self, text: str) -> str:
        """Return the id of the lab that a name or path bears, "" for none."""
        named = NAMED.search(text)
        if named:
            return named[1]
        if f"{RUN}/" in text:
            return text.split(f"{RUN}/", 1)[1][:4]
        for root in self._roots:
            if f"{root}/" in text:
                name = re.split(r"[/\s\0]", text.split(f"{root}/", 1)[1], maxsplit=1)[0]
                return Layout(name, 0).id if not name.startswith(".") else ""
        return ""


def _network(connection: Connection, owner: Owner) -> Iterator[Resource]:
    links = {link.index: link.name for link in connection.links()}
    for name in links.values():
        yield Resource("link", name, owner.of(name))
    for address in connection.addresses():
        link = links.get(address.link, "?")
        yield Resource("address", f"{address.address} dev {link}", owner.of(link))
    for route in (*connection.routes(IP4), *connection.routes(IP6)):
        link = links.get(route.link, "?")
        via = f" via {route.gateway}" if route.gateway else ""
        yield Resource("route", f"{route.destination}{via} dev {link}", owner.of(link))


def _loops(owner: Owner) -> Iterator[Resource]:
    """Yield the loop devices; one whose file is on another's file system belongs to the same lab.

    The kernel reports a file's path relative to its file system's root where that is mounted elsewhere, as a lab's pools are.
    So it does once a node's mounts are gone, and then the path no longer names the lab.
    """
    attached = {os.makedev(loop_devices.MAJOR, int(loop.path.removeprefix("/dev/loop"))): loop for loop in loop_devices.attached()}
    existing = functools.cache(living)
    for loop in attached.values():
        name = f"{Path(loop.path).name} {_backing_file(loop)}"
        lowest = loop
        for _ in attached:
            lowest = attached.get(lowest.backing[0], lowest)
        lab = owner.of(name) or owner.of(_backing_file(lowest))
        if not lab and DELETED_VOLUME.search(name):
            lab = UNKNOWN_LAB
        is_foreign = lab and _is_out_of_sight(lowest) and lab not in existing()
        yield Resource("loop", name, "" if is_foreign else lab)


def _is_out_of_sight(loop: loop_devices.Loop) -> bool:
    """Whether its file exists, but not here. A container and its host share the loop devices, and may use the same paths."""
    file = _backing_file(loop)
    return not file.endswith(" (deleted)") and not os.path.exists(file)


def _backing_file(loop: loop_devices.Loop) -> str:
    return os.fsdecode(proc_files.read(f"/sys/block/{Path(loop.path).name}/loop/backing_file")).strip()


def _cgroups() -> Iterator[str]:
    hierarchies = {p.resolve() for p in _children(CGROUPS) if p.is_dir()} if not (CGROUPS / "cgroup.controllers").exists() else {CGROUPS}
    for hierarchy in sorted(hierarchies):
        for directory, names, _ in os.walk(hierarchy):
            yield from (f"{directory}/{name}" for name in names)


def _processes(owner: Owner) -> Iterator[Resource]:
    """Yield the processes of labs, and others that run programs which labs also run."""
    for entry in _process_directories():
        try:
            command = (entry / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace").strip()
            lab = owner.of((entry / "cgroup").read_text()) or owner.of(command)
            ended = (entry / "stat").read_text().rpartition(")")[2].split()[0] in ("Z", "X")
        except OSError:
            continue  # gone meanwhile
        if ended:
            continue  # only its exit code is left, which is for its parent to take
        if lab or PROGRAMS.search(command.split(" ", 1)[0]):
            yield Resource("process", f"{entry.name} {command}", lab)


def _is_own_mount(path: str) -> bool:
    """The table of rootless labs also has root's mounts below /run, both covered and at their new place."""
    if not (rootless.is_active() and path.startswith("/run/")):
        return True
    return os.path.lexists(path) and not path.startswith(f"{rootless.DIRECTORY}/")


def _process_directories() -> list[Path]:
    """Return the processes of this user namespace: root's labs and each user's share no names."""
    own = os.readlink("/proc/self/ns/user") if os.path.exists("/proc/self/ns/user") else ""
    return [entry for entry in Path("/proc").glob("[0-9]*") if not _is_foreign(entry, own)]


def _is_foreign(process: Path, own_namespace: str) -> bool:
    try:
        if os.readlink(process / "ns/user") == own_namespace:
            return False
        return not rootless.is_active() and namespaces.user_namespace_owner(process / "ns/user") != 0
    except OSError:
        return rootless.is_active()  # from there, the namespaces of others can't be read


def _files() -> Iterator[str]:
    for place in PLACES:
        for child in _children(Path(place)):
            yield str(child)
            yield from (str(grandchild) for grandchild in _children(child) if not LOCK.fullmatch(grandchild.name))


def _children(directory: Path) -> list[Path]:
    try:
        return sorted(directory.iterdir())
    except OSError:
        return []
