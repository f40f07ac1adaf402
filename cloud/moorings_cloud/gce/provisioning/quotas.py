"""Whether the project's quotas leave room for new machines. Without this check a new project gets half a cluster.

Only what certainly counts is added up, so that no file is refused that Google would accept. E2 and N1 share the quota CPUS, and older
series have one each. Those of newer series are not in this API, and Spot VMs may have their own. Sources: "Allocation quotas" in Compute
Engine's docs; the schema `Quota` in the discovery document compute.v1.
"""

from collections import Counter
from collections.abc import Sequence
from functools import cached_property

from moorings_cloud.engine.errors import QuotaExceeded
from moorings_cloud.gce.api import Api
from moorings_cloud.gce.disk_types import boot_disk_type
from moorings_cloud.gce.paths import Json, last
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import Machine

from .blueprint import Blueprint
from .instance_body import DEFAULT_TYPE, boot_disk_gib

SERIES_IN_CPUS = ("e2", "n1")
ALL_CPUS = "CPUS_ALL_REGIONS"


def check_quotas(api: Api, blueprint: Blueprint, machines: Sequence[Machine]) -> None:
    """Raise QuotaExceeded, naming all quotas that are too small. machines: those that exist, which Google counts as used."""
    existing = Counter(machine.pool for machine in machines)
    new = [pool for pool in blueprint.config.machines.pools for _ in range(existing[pool.name], pool.count)]
    if new and (shortages := Demand(api, blueprint, new).regional_shortages()):
        raise QuotaExceeded(f"the project's quotas in {blueprint.settings.region} are too small for the pools ({'; '.join(shortages)})")


class Demand:
    """What a change adds to the quotas' usage. new: the pool of each new machine; freed: instances that go. Methods raise CloudError."""

    def __init__(self, api: Api, blueprint: Blueprint, new: Sequence[PoolConfig], freed: Sequence[Json] = ()) -> None:
        self._api = api
        self._blueprint = blueprint
        self._new = new
        self._freed = freed
        self._cpus: dict[str, int] = {}

    def regional_shortages(self) -> list[str]:
        """Describe the region's quotas that are too small."""
        return _shortages(self._region, self._total)

    def global_shortages(self, networks: int) -> list[str]:
        """Describe the whole project's quotas that are too small, with so many new networks."""
        return _shortages(self._api.get("projects") or {}, Counter({ALL_CPUS: self._total[ALL_CPUS], "NETWORKS": networks}))

    def uncounted(self) -> list[str]:
        """Return the kinds of new machine whose CPUs were held against no quota of the region."""
        known = {quota["metric"] for quota in self._region.get("quotas", ())}
        kinds = set()
        for pool in self._new:
            name = pool.type or DEFAULT_TYPE
            if pool.spot or _cpu_metric(name) not in known or not self._counted_cpus(name, pool.zones):
                kinds.add("Spot VMs" if pool.spot else name)
        return sorted(kinds)

    @cached_property
    def _region(self) -> Json:
        return self._api.get("regions", region=self._blueprint.settings.region) or {}

    @cached_property
    def _total(self) -> Counter[str]:
        total: Counter[str] = Counter()
        for pool in self._new:
            name = pool.type or DEFAULT_TYPE
            total.update(self._of_machine(name, boot_disk_gib(pool), self._counted_cpus(name, pool.zones) if not pool.spot else 0))
        for instance in self._freed:
            name = last(instance["machineType"])
            is_counted = instance["status"] != "TERMINATED" and instance.get("scheduling", {}).get("provisioningModel") != "SPOT"
            gib = sum(int(disk["diskSizeGb"]) for disk in instance.get("disks", ()) if disk.get("boot"))
            total.subtract(self._of_machine(name, gib, self._counted_cpus(name, [last(instance["zone"])]) if is_counted else 0))
        return total

    def _of_machine(self, name: str, gib: int, cpus: int) -> dict[str, int]:
        return {
            "INSTANCES": 1,
            "IN_USE_ADDRESSES": int(self._blueprint.external_addresses),
            "SSD_TOTAL_GB": gib if boot_disk_type(name) == "pd-balanced" else 0,
            _cpu_metric(name): cpus,
            ALL_CPUS: cpus,
        }

    def _counted_cpus(self, name: str, zones: Sequence[str]) -> int:
        """A shared core counts as an unknown fraction."""
        if name not in self._cpus:
            places = zones or map(last, self._region.get("zones", ()))
            machine_type = next(filter(None, (self._api.get("machine_types", zone=zone, machine_type=name) for zone in places)), None)
            self._cpus[name] = machine_type["guestCpus"] if machine_type and not machine_type.get("isSharedCpu") else 0
        return self._cpus[name]


def _cpu_metric(machine_type: str) -> str:
    series = machine_type.partition("-")[0]
    return "CPUS" if series in SERIES_IN_CPUS else f"{series.upper()}_CPUS"


def _shortages(scope: Json, needed: Counter[str]) -> list[str]:
    shortages = []
    for quota in scope.get("quotas", ()):
        metric = quota["metric"]
        limit = quota.get("limit", 0)
        free = max(limit - quota.get("usage", 0), 0)
        if limit >= 0 and needed[metric] > free:  # -1 is no limit
            shortages.append(f"{metric}: {needed[metric]} more needed, {free:.0f} of {limit:.0f} free")
    return shortages
