"""Locations of volumes: GROUP for thick ones, GROUP/POOL for thin ones. Whether they exist, and what they can take. Calls block."""

from collections.abc import Mapping

from moorings_core.base.log import get_logger
from moorings_csi.errors import InvalidRequest, PoolFull

from . import requirements, thin_pools
from .groups import Groups
from .parameters import DEFAULT_GROUP, DEFAULT_THIN_POOL, THIN_POOL, VOLUME_GROUP, check_name
from .volume_group import GroupSpace, LogicalVolume, VolumeGroup

log = get_logger(__name__)
OWN_POOL_TAG = "moorings.thinpool"


def location_of(parameters: Mapping[str, str], *, thin: bool) -> str:
    """Return the location of a StorageClass' volumes. Pure. Raises InvalidRequest."""
    for name in (VOLUME_GROUP, THIN_POOL):
        if name in parameters and (wrong := check_name(parameters[name])):
            raise InvalidRequest(f"parameter {name}: {wrong}")
    if THIN_POOL in parameters and not thin:
        raise InvalidRequest(requirements.THIN_POOL_WITHOUT_THIN)
    group = parameters.get(VOLUME_GROUP, DEFAULT_GROUP)
    return f"{group}/{parameters.get(THIN_POOL, DEFAULT_THIN_POOL)}" if thin else group


def thin_pool_of(location: str) -> str:
    """Return a location's thin pool, or ""."""
    return location.partition("/")[2]


class Locations:
    """The locations of a node."""

    def __init__(self, groups: Groups, overcommit: int) -> None:
        self._groups = groups
        self._overcommit = overcommit
        self._extent_sizes: dict[str, int] = {}

    def group(self, location: str) -> VolumeGroup:
        """Return the volume group of a location."""
        return self._groups.get(location.partition("/")[0])

    def space(self, location: str) -> GroupSpace:
        """Return the space of a location's group. Raises PoolFull if it is missing or partial, so that another node is tried."""
        group = self.group(location)
        space = group.space()
        if space is None or space.is_partial:
            self._extent_sizes.pop(location, None)
        if space is None:
            raise PoolFull(f"this node has no volume group {group.name}: create it with vgcreate, or list blank disks in `devices`")
        if space.is_partial:
            raise PoolFull(f"volume group {group.name} lacks a physical volume: see `pvs`")
        self._extent_sizes[location] = space.extent_size
        return space

    def extent_size(self, location: str) -> int:
        """Return the bytes that sizes are a multiple of. Raises as `space`, unless the group was there when that last looked."""
        return self._extent_sizes.get(location) or self.space(location).extent_size

    def available(self, location: str) -> int:
        """Return the size of the largest volume that can be created. Raises PoolFull with the reason if a thin pool takes none."""
        if not thin_pool_of(location):
            return self.space(location).free
        volumes = self.group(location).volumes()
        if _is_to_be_created(location, volumes):
            return self.space(location).free * thin_pools.OWN_SHARE_PERCENT // 100 * self._overcommit
        return self._thin_space(location, volumes)

    def admit_thin(self, location: str, size: int) -> None:
        """Raise PoolFull unless a thin pool can take `size` more bytes of volumes; create the default one. The caller locks the group."""
        group = self.group(location)
        name = thin_pool_of(location)
        volumes = group.volumes()
        if _is_to_be_created(location, volumes):
            _create_pool(group, name, is_half_made=name in volumes)
            volumes = group.volumes()
        elif name in volumes and thin_pools.is_thin_pool(volumes[name]) and volumes[name].data_percent is None:
            group.run("lvchange", "--activate", "y", group.path(name))  # only an active pool says how full it is
            volumes = group.volumes()
        available = self._thin_space(location, volumes)
        if size > available:
            raise PoolFull(f"{size} bytes requested, {available} available in thin pool {location} with overcommit {self._overcommit}")

    def problem(self, location: str, volumes: Mapping[str, LogicalVolume]) -> str:
        """Return what an operator should know about a location with these logical volumes, or ""."""
        if not thin_pool_of(location) or _is_to_be_created(location, volumes):
            return ""
        path = self.group(location).path(thin_pool_of(location))
        pool = volumes.get(thin_pool_of(location))
        return requirements.thin_problem() or (thin_pools.warning(path, pool) if pool else f"this node has no thin pool {path}")

    def _thin_space(self, location: str, volumes: Mapping[str, LogicalVolume]) -> int:
        pool = volumes.get(thin_pool_of(location))
        if pool is None or requirements.thin_problem() or thin_pools.refusal(location, pool):
            raise PoolFull(self.problem(location, volumes))
        return thin_pools.available(pool, volumes.values(), self._overcommit)


def _is_to_be_created(location: str, volumes: Mapping[str, LogicalVolume]) -> bool:
    """Whether the driver's own pool is missing, or is still the plain volume that an interrupted lvcreate leaves."""
    if thin_pool_of(location) != DEFAULT_THIN_POOL or requirements.thin_problem():
        return False
    pool = volumes.get(DEFAULT_THIN_POOL)
    return pool is None or (OWN_POOL_TAG in pool.tags and not thin_pools.is_thin_pool(pool))


def _create_pool(group: VolumeGroup, name: str, *, is_half_made: bool) -> None:
    if is_half_made:
        group.run("lvremove", "--yes", group.path(name))
    log.info("creating a thin pool", pool=group.path(name))
    share = f"{thin_pools.OWN_SHARE_PERCENT}%FREE"
    group.run(
        "lvcreate", "--yes", "--type", "thin-pool", "--zero", "y", "--extents", share, "--addtag", OWN_POOL_TAG, "--name", name, group.name
    )
