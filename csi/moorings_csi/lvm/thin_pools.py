"""When a thin pool is warned about, and what it can still take. Pure. Source: lvmthin(7); lvs(8) for the letters of lv_attr."""

from collections.abc import Iterable

from .volume_group import LogicalVolume

WARN_PERCENT = 80
REFUSE_PERCENT = 90
OWN_SHARE_PERCENT = 80
"""Of a group's free space, for the pool that the driver creates; the rest is left to extend it"""
SNAPSHOT_TAG = "moorings.snapshot"
TYPE = 0
ZEROING = 7
HEALTH = 8
FAILURES = {
    "F": "has failed",
    "D": "is out of data space",
    "M": "has read-only metadata",
    "p": "lacks a physical volume",
}


def is_thin_pool(volume: LogicalVolume) -> bool:
    """Whether a logical volume is a thin pool."""
    return volume.attributes[TYPE] == "t"


def refusal(path: str, pool: LogicalVolume) -> str:
    """Return why a pool takes no new volumes or snapshots, or "". path: GROUP/POOL."""
    if not is_thin_pool(pool):
        return f"{path} is not a thin pool"
    if pool.attributes[ZEROING] != "z":
        return f"thin pool {path} does not zero new blocks, so volumes could read deleted data: run `lvchange --zero y {path}`"
    if fullness := _fullness(path, pool, REFUSE_PERCENT, " and takes no new volumes"):
        return fullness
    failure = FAILURES.get(pool.attributes[HEALTH])
    return f"thin pool {path} {failure}: see `lvs -a` and lvmthin(7)" if failure else ""


def warning(path: str, pool: LogicalVolume) -> str:
    """Return what an operator should know about a pool, or "". The text changes only at thresholds, as each change is an Event."""
    return refusal(path, pool) or _fullness(path, pool, WARN_PERCENT, "")


def available(pool: LogicalVolume, volumes: Iterable[LogicalVolume], overcommit: int) -> int:
    """Return the bytes of thin volumes that may still be created. Snapshots do not count: they share their volume's blocks."""
    promised = sum(volume.size for volume in volumes if volume.pool == pool.name and SNAPSHOT_TAG not in volume.tags)
    return max(pool.size * overcommit - promised, 0)


def _fullness(path: str, pool: LogicalVolume, percent: int, consequence: str) -> str:
    for part, used, option in (("data", pool.data_percent, "--size"), ("metadata", pool.metadata_percent, "--poolmetadatasize")):
        if used is not None and used >= percent:
            return f"thin pool {path} has used over {percent} % of its {part} space{consequence}: run `lvextend {option} +SIZE {path}`"
    return ""
