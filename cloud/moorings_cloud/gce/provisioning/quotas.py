"""Whether the project's quotas leave room for the missing machines. Without this check a new project gets half a cluster.

Only what certainly counts is added up, so that no file is refused that Google would accept. Spot VMs and most series have CPU quotas of
their own. Source: "Allocation quotas" in Compute Engine's docs.
"""

from collections import Counter
from collections.abc import Sequence

from moorings_cloud.engine.errors import QuotaExceeded
from moorings_cloud.gce.api import Api
from moorings_cloud.gce.disk_types import boot_disk_type
from moorings_cloud.gce.paths import Json, last
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import Machine

from .blueprint import Blueprint
from .instance_body import DEFAULT_TYPE, boot_disk_gib

SERIES_IN_CPUS = ("e2-", "n1-")


def check_quotas(api: Api, blueprint: Blueprint, machines: Sequence[Machine]) -> None:
    """Raise QuotaExceeded, naming all quotas that are too small. machines: those that exist, which Google counts as used."""
    existing = Counter(machine.pool for machine in machines)
    new = [pool for pool in blueprint.config.machines.pools for _ in range(existing[pool.name], pool.count)]
    if new and (shortages := regional_shortages(api, blueprint, new)):
        raise QuotaExceeded(f"the project's quotas in {blueprint.settings.region} are too small for the pools ({'; '.join(shortages)})")


def regional_shortages(api: Api, blueprint: Blueprint, new: Sequence[PoolConfig]) -> list[str]:
    """Describe the region's quotas that are too small. `new` has the pool of each new machine. Raises CloudError."""
    region = api.get("regions", region=blueprint.settings.region) or {}
    return _shortages(region, _total(api, blueprint, region, new))


def global_shortages(api: Api, blueprint: Blueprint, new: Sequence[PoolConfig], networks: int) -> list[str]:
    """Describe the whole project's quotas that are too small for new machines and networks. Raises CloudError."""
    region = api.get("regions", region=blueprint.settings.region) or {}
    cpus = _total(api, blueprint, region, new)["CPUS"]
    return _shortages(api.get("projects") or {}, Counter(CPUS_ALL_REGIONS=cpus, NETWORKS=networks))


def _total(api: Api, blueprint: Blueprint, region: Json, new: Sequence[PoolConfig]) -> Counter[str]:
    zones = [last(zone) for zone in region.get("zones", ())]
    needed: Counter[str] = Counter()
    for pool in blueprint.config.machines.pools:
        if count := new.count(pool):
            for metric, amount in _needs(api, blueprint, pool, pool.zones or zones).items():
                needed[metric] += amount * count
    return needed


def _shortages(scope: Json, needed: Counter[str]) -> list[str]:
    shortages = []
    for quota in scope.get("quotas", ()):
        metric = quota["metric"]
        limit = quota.get("limit", 0)
        free = max(limit - quota.get("usage", 0), 0)
        if limit >= 0 and needed[metric] > free:  # -1 is no limit
            shortages.append(f"{metric}: {needed[metric]} more needed, {free:.0f} of {limit:.0f} free")
    return shortages


def _needs(api: Api, blueprint: Blueprint, pool: PoolConfig, zones: Sequence[str]) -> dict[str, int]:
    """Return what one machine counts, by quota."""
    name = pool.type or DEFAULT_TYPE
    needs = {"INSTANCES": 1, "IN_USE_ADDRESSES": int(blueprint.external_addresses)}
    if boot_disk_type(name) == "pd-balanced":
        needs["SSD_TOTAL_GB"] = boot_disk_gib(pool)
    if name.startswith(SERIES_IN_CPUS) and not pool.spot:
        machine_type = next(filter(None, (api.get("machine_types", zone=zone, machine_type=name) for zone in zones)), None)
        if machine_type and not machine_type.get("isSharedCpu"):
            needs["CPUS"] = machine_type["guestCpus"]
    return needs
