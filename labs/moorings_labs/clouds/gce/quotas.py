"""Quotas: how much of something project and region may have. The names are those of the schema `Quota`."""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from .documents import Json
from .errors import GceError
from .faults import Faults
from .store import Store

SSD = ("pd-ssd", "pd-balanced", "pd-extreme")
SERIES_WITH_QUOTAS = ("a2", "c2", "c2d", "c3", "m1", "m2", "m3", "n2", "n2d", "t2a", "t2d")


class Quota(NamedTuple):
    """amount: what a resource counts, a function of it."""

    collection: str
    regional: bool = False
    amount: Callable[[Json], int] = lambda resource: 1


def gigabytes(*types: str) -> Callable[[Json], int]:
    """Return a function with the size of a disk that is of these types, of any without one."""
    return lambda disk: int(disk["sizeGb"]) if not types or disk["type"].rpartition("/")[2] in types else 0


def scheme(*schemes: str) -> Callable[[Json], int]:
    return lambda resource: int(resource.get("loadBalancingScheme") in schemes)


def external_addresses(instance: Json) -> int:
    return sum("natIP" in config for port in instance["networkInterfaces"] for config in port.get("accessConfigs", ()))


def _running_cpus(instance: Json) -> int:
    return 0 if instance["status"] == "TERMINATED" else int(instance["_cpus"])


def _cpus_of(series: str) -> Callable[[Json], int]:
    return lambda instance: _running_cpus(instance) if instance["machineType"].rpartition("/")[2].partition("-")[0] == series else 0


QUOTAS = {
    "FIREWALLS": Quota("firewalls"),
    "FORWARDING_RULES": Quota("forwardingRules"),
    "TARGET_POOLS": Quota("targetPools"),
    "HEALTH_CHECKS": Quota("healthChecks"),
    "BACKEND_SERVICES": Quota("backendServices"),
    "ROUTES": Quota("routes"),
    "NETWORKS": Quota("networks"),
    "SUBNETWORKS": Quota("subnetworks"),
    "SNAPSHOTS": Quota("snapshots"),
    "IMAGES": Quota("images"),
    "STATIC_ADDRESSES": Quota("addresses", regional=True),
    "EXTERNAL_NETWORK_LB_FORWARDING_RULES": Quota("forwardingRules", regional=True, amount=scheme("EXTERNAL")),
    "INSTANCES": Quota("instances", regional=True),
    # Google counts only E2 and N1 here, but `moorings fault quota CPUS` has to limit a lab's machines of any type.
    "CPUS": Quota("instances", regional=True, amount=_running_cpus),
    **{f"{series.upper()}_CPUS": Quota("instances", regional=True, amount=_cpus_of(series)) for series in SERIES_WITH_QUOTAS},
    "CPUS_ALL_REGIONS": Quota("instances", amount=_running_cpus),
    "IN_USE_ADDRESSES": Quota("instances", regional=True, amount=external_addresses),
    "INSTANCE_GROUPS": Quota("instanceGroups", regional=True),
    "NETWORK_ENDPOINT_GROUPS": Quota("networkEndpointGroups", regional=True),
    "DISKS_TOTAL_GB": Quota("disks", regional=True, amount=gigabytes("pd-standard")),
    "SSD_TOTAL_GB": Quota("disks", regional=True, amount=gigabytes(*SSD)),
}


class Quotas:
    """limits: {name: the most there may be, in the project or in each region}; without an entry it is DEFAULT."""

    DEFAULT = 100_000.0

    def __init__(self, store: Store, regions: Mapping[str, str], faults: Faults) -> None:
        self.limits: dict[str, float] = {}
        self._faults = faults
        self._store, self._regions = store, regions

    def region(self, path: str) -> str:
        """Return the region of a resource, "" for a global one."""
        kind, name, *_ = path.split("/")
        return name if kind == "regions" else self._regions.get(name, "") if kind == "zones" else ""

    def used(self, quota: Quota, region: str) -> float:
        """Return how much there is, in one region for a regional quota."""
        scopes = self._store.scopes(quota.collection)
        places = [scope for scope in scopes if not quota.regional or self.region(scope) == region]
        return float(sum(quota.amount(item) for place in places for item in self._store.collection(f"{place}/{quota.collection}").values()))

    def check(self, path: str, resource: Json, before: Json | None = None) -> None:
        """Raise GceError where a resource, new or grown, is more than a quota leaves."""
        region = self.region(path)
        for name, limit in self.limits.items():
            quota = QUOTAS[name]
            if quota.collection != path.split("/")[-2] or (quota.regional and not region):
                continue
            more = quota.amount(resource) - (quota.amount(before) if before else 0)
            if more > 0 and self.used(quota, region) + more > limit:
                where = f"in region {region}" if quota.regional else "globally"
                self._faults.refusals["quota"] += 1
                raise GceError(403, "quotaExceeded", f"Quota '{name}' exceeded.  Limit: {float(limit)} {where}.")

    def show(self, region: str = "") -> list[Json]:
        """Return the quotas as `regions.get` and, without a region, `projects.get` have them."""
        shown = {name: self.used(quota, region) for name, quota in QUOTAS.items() if quota.regional == bool(region)}
        return [{"metric": name, "limit": float(self.limits.get(name, self.DEFAULT)), "usage": used} for name, used in shown.items()]
