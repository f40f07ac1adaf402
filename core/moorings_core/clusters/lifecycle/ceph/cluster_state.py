"""What Ceph's monitors know. Reading it needs a quorum, but no manager. Source: the JSON output of ceph(8) in release 16."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.ports.objects import Object

from .admin import Admin

BYTES_PER_WEIGHT = 1 << 40


@dataclass(frozen=True, slots=True)
class Osd:
    """host: its place in the CRUSH map, "" if it has never started. size: the bytes that its weight there stands for."""

    id: str
    uuid: str
    host: str = ""
    size: int = 0
    is_up: bool = False
    has_run: bool = False

    def __str__(self) -> str:
        return f"osd.{self.id}"


@dataclass(frozen=True, slots=True)
class ClusterState:
    """monitors: their addresses by name. stored: the bytes of one copy of all data."""

    monitors: Mapping[str, str] = field(default_factory=dict)
    quorum: frozenset[str] = frozenset()
    osds: Sequence[Osd] = ()
    pools: frozenset[str] = frozenset()
    rbd_pools: frozenset[str] = frozenset()
    filesystems: frozenset[str] = frozenset()
    stored: int = 0


async def read_cluster_state(admin: Admin) -> ClusterState:
    """Raises ScriptFailed."""
    quorum, osd_map, tree, usage, filesystems = await admin.query("quorum_status", "osd dump", "osd tree", "df", "fs ls")
    return ClusterState(
        monitors=monitors_of(quorum),
        quorum=frozenset(quorum["quorum_names"]),
        osds=_osds(osd_map, tree),
        pools=frozenset(pool["pool_name"] for pool in osd_map["pools"]),
        rbd_pools=frozenset(pool["pool_name"] for pool in osd_map["pools"] if "rbd" in pool["application_metadata"]),
        filesystems=frozenset(filesystem["name"] for filesystem in filesystems),
        stored=sum(pool["stats"]["stored"] for pool in usage["pools"]),
    )


def monitors_of(quorum_status: Object) -> dict[str, str]:
    """Return the monitors' addresses by name. Ceph writes them as ADDRESS:PORT/NONCE."""
    return {monitor["name"]: monitor["addr"].rpartition(":")[0].strip("[]") for monitor in quorum_status["monmap"]["mons"]}


def _osds(osd_map: Object, tree: Object) -> list[Osd]:
    hosts = {child: node["name"] for node in tree["nodes"] if node["type"] == "host" for child in node.get("children", ())}
    weights = {node["id"]: node["crush_weight"] for node in tree["nodes"] if node["type"] == "osd"}
    return [
        Osd(
            id=str(osd["osd"]),
            uuid=osd["uuid"],
            host=hosts.get(osd["osd"], ""),
            size=int(weights.get(osd["osd"], 0) * BYTES_PER_WEIGHT),
            is_up=bool(osd["up"]),
            has_run=bool(osd["up_from"]),
        )
        for osd in osd_map["osds"]
    ]
