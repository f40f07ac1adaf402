"""Lets a command wait until Ceph can lose a host. HEALTH_OK would ask too much, such as that no daemon has crashed for two weeks.

Source: Ceph's "Placement Group States". The manager's figures lag by seconds, so each group must have reported since its OSDs started.
"""

from collections.abc import Iterable
from functools import partial

from moorings_core.base.terminal.plans import counted
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.session import Session
from moorings_core.ports.losses import Loss, LossKind, Waiver, enumeration
from moorings_core.ports.objects import Object

from .admin import Admin, Delay
from .cluster_state import monitors_of

INCOMPLETE = frozenset(("degraded", "undersized", "stale", "recovering", "recovery_wait", "recovery_toofull", "inconsistent"))
WHILE_AWAY = Loss(LossKind.PROTECTION, "one of Ceph's three copies, until the host is back")


def has_daemons(host: Host) -> bool:
    """Whether a host runs a part of its cluster's Ceph, whatever the file says."""
    facts = host.facts
    return bool(facts.has_ceph_daemons and facts.ceph_owner and facts.membership and facts.ceph_owner.uid == facts.membership.uid)


async def await_redundancy(session: Session, hosts: Iterable[Host], outcome: str, seconds: float | None = None) -> None:
    """Return at once if the hosts have no Ceph, or health is not checked. Raises StepFailed.

    outcome: begins the error. seconds: the limit without progress, by default the session's.
    """
    host = next(filter(has_daemons, hosts), None)
    if host and Waiver.SKIP_HEALTH_CHECK not in session.options.waivers:
        admin = Admin(host)
        await admin.wait(partial(read_shortfall, admin), seconds or session.options.timeout, outcome)


async def read_shortfall(admin: Admin) -> Delay | None:
    """Return why Ceph can't lose a host now. Raises ScriptFailed."""
    return shortfall(*await admin.query("quorum_status", "osd dump", "fs dump", "pg ls"))


def shortfall(quorum: Object, osd_map: Object, fs_map: Object, listing: Object) -> Delay | None:
    """Judge the answers of those four commands. Pure."""
    if silent := sorted(monitors_of(quorum).keys() - set(quorum["quorum_names"])):
        return Delay(f"the monitor on {enumeration(silent)} is down")
    if down := [f"osd.{osd['osd']}" for osd in osd_map["osds"] if osd["in"] and osd["up_from"] and not osd["up"]]:
        return Delay(f"{enumeration(down)} is down")
    groups = listing.get("pg_stats") or ()
    if not listing.get("pg_ready") or (osd_map["pools"] and not groups):
        return Delay("its manager has no figures yet")
    starts = {osd["osd"]: osd["up_from"] for osd in osd_map["osds"] if osd["up"]}
    if incomplete := [group for group in groups if not _is_complete(group, starts)]:
        objects = sum(group["stat_sum"]["num_objects_degraded"] for group in incomplete)
        return Delay(f"copies are missing in {counted(len(incomplete), 'placement group')}", len(incomplete) + objects)
    return _metadata_shortfall(fs_map)


def _is_complete(group: Object, starts: dict[int, int]) -> bool:
    states = set(group["state"].split("+"))
    is_current = all(osd in starts and starts[osd] <= int(group["reported_epoch"]) for osd in group["acting"])
    return is_current and "active" in states and states.isdisjoint(INCOMPLETE)


def _metadata_shortfall(fs_map: Object) -> Delay | None:
    maps = [filesystem["mdsmap"] for filesystem in fs_map["filesystems"]]
    for mds_map in maps:
        if not any(daemon["state"] == "up:active" for daemon in mds_map["info"].values()):
            return Delay(f"the file system {mds_map['fs_name']} has no active metadata server")
    return Delay("no metadata server stands by") if maps and not fs_map["standbys"] else None
