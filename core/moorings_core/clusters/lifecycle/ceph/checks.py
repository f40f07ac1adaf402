"""The preflight of hosts for Ceph. Each message says what to do. Pure.

Source of the memory: Ceph's "Hardware Recommendations", and the least osd_memory_target that it accepts (896 MiB).
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from moorings_core.base.terminal.plans import counted
from moorings_core.clusters.lifecycle.hosts import Host

from .disk_slots import Slot, Use
from .host_files import DATA
from .host_state import HostState

BASE_MEMORY = 2 << 30
"""For a monitor, a manager, a metadata server, moorings and the system"""
DISK_MEMORY = 3 << 29
LEAST_TARGET = 1 << 30
CEPHS_TARGET = 4 << 30
MONITOR_PORTS = ("TCP 3300", "TCP 6789")
PORTS = "TCP 3300, 6789 and 6800 to 7568"
RETURNED_HOST = "see docs/guides/ceph-on-hosts.md#a-former-host-returns"


def obstacles(host: Host, state: HostState, slots: Sequence[Slot], uid: str) -> Iterator[str]:
    """Yield why a host can't get its part of Ceph. uid: the cluster's, "" for a new one."""
    owner = host.facts.ceph_owner
    if owner and owner.uid != uid:
        advice = "`moorings cluster restore` brings that cluster back, and `moorings cluster delete --delete-data` deletes the data"
        yield f"it has the Ceph of the cluster {owner.cluster} ({owner.uid}): {advice}"
        return
    if not owner and (places := [*state.checksums, *(daemon.directory for daemon in state.daemons)]):
        yield f"it has {places[0]} of a Ceph that moorings has not set up: choose another host, or remove that from /etc/ceph and {DATA}"
        return
    yield from (f"{slot.disk.path} {slot.reason}" for slot in slots if slot.use is Use.REFUSED)
    needed = BASE_MEMORY + DISK_MEMORY * len(slots)
    if state.memory < needed and any(slot.use is Use.NEW for slot in slots):
        amounts = f"{state.memory / (1 << 30):.1f} GiB of memory, and needs {needed / (1 << 30):.1f}"
        yield f"it has {amounts} for Ceph with {counted(len(slots), 'disk')}: add memory, or give it fewer disks"
    if slots and not state.has_monitor and (taken := [port for port in MONITOR_PORTS if port in host.facts.ports]):
        yield f"ports that Ceph needs are in use ({', '.join(taken)}): find the program with `ss -lntp` and remove it"


def mixed_foundings(states: Mapping[str, HostState]) -> str:
    """Return why some hosts of one cluster, by name, don't have the same Ceph, or ""."""
    groups = defaultdict(list)
    for name, state in sorted(states.items()):
        if state.key_digest:
            groups[state.key_digest].append(name)
    if len(groups) < 2:
        return ""
    names = " and of ".join(", ".join(group) for group in groups.values())
    advice = f"take the former one's hosts out of the file, or clear them if you don't need its data ({RETURNED_HOST})"
    return f"the administrator's keys of {names} differ, so a restore has founded Ceph again without some of them: {advice}"


def warnings(host: Host, state: HostState, slots: Sequence[Slot]) -> Iterator[str]:
    """Yield what the user should know of a host."""
    if slots and host.facts.firewalls and not state.daemons:
        yield f"it has a firewall ({host.facts.firewalls[0]}): admit {PORTS} from the other hosts, for Ceph"
    for slot in slots:
        if slot.use is Use.FAILED and slot.osd:
            yield f"{slot.disk.path}, the disk of {slot.osd.daemon}, is gone or has failed: name an empty disk in its place"


def memory_target(state: HostState) -> int:
    """Return the bytes that each OSD of a host may use: together a quarter of its memory, so that the rest is left to pods."""
    return max(LEAST_TARGET, min(CEPHS_TARGET, state.memory // 4 // len(state.disks)))
