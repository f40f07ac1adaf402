"""Whether the account's quotas and plan leave room for new machines. Only what certainly counts is added up.

Sources: GetServiceQuota, GetAccountPlanState, DescribeInstanceTypes and DescribeInstanceTypeOfferings in botocore's models.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from moorings_cloud.aws.client import Api, Item, matching
from moorings_cloud.engine.errors import CloudError
from moorings_core.ports.findings import Finding
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import Machine

from .launch import DEFAULT_TYPE, FREE_PLAN_ADVICE

STANDARD_TYPE = re.compile(r"[acdhimrtz]\d")
"""The families that share the standard quotas of vCPUs. Others, such as inf2 and g5, have their own"""


@dataclass(frozen=True, slots=True)
class Quota:
    """A quota, with the service and code by which Service Quotas knows it."""

    title: str
    service: str
    code: str


ON_DEMAND = Quota("On-Demand vCPUs", "ec2", "L-1216C47A")
SPOT = Quota("Spot vCPUs", "ec2", "L-34B43A08")
ADDRESSES = Quota("Elastic IP addresses", "ec2", "L-0263D0A3")
VPCS = Quota("VPCs", "vpc", "L-F678F1CE")


class AccountLimits:
    """The limits of one region. `new` in its methods has the pool of each new machine."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._types: dict[str, Item] = {}

    def plan(self, new: Sequence[PoolConfig]) -> Finding:
        """Return whether the account's plan allows the machines' types. Raises CloudError."""
        try:
            state = self._api.call("freetier", "get_account_plan_state")
        except CloudError as error:
            return Finding.skipped("plan", str(error))
        if state["accountPlanType"] != "FREE":
            return Finding("plan", "paid")
        if barred := sorted({name for name in map(_type_of, new) if not self._described(name)["FreeTierEligible"]}):
            return Finding.failed("plan", f"this account can't launch {', '.join(barred)}: {FREE_PLAN_ADVICE}")
        return Finding("plan", "free")

    def quotas(self, new: Sequence[PoolConfig], *, vpcs: int, addresses: int, freed: Sequence[Machine] = ()) -> list[Finding]:
        """Return an answer for each quota that the machines and so many VPCs and addresses count towards. Raises CloudError."""
        answers = []
        for quota, is_spot in ((ON_DEMAND, False), (SPOT, True)):
            if needed := sum(self._standard_vcpus(_type_of(pool)) for pool in new if pool.spot == is_spot):
                answers.append(self._room(quota, needed, partial(self._used_vcpus, freed, is_spot=is_spot)))
        if others := sorted({name for name in map(_type_of, new) if not STANDARD_TYPE.match(name)}):
            answers.append(Finding.skipped(f"quota of {', '.join(others)}", "look it up in Service Quotas"))
        if vpcs:
            answers.append(self._room(VPCS, vpcs, self._used_vpcs))
        if addresses:
            answers.append(self._room(ADDRESSES, addresses, self._used_addresses))
        return answers

    def offerings(self, new: Sequence[PoolConfig], freed: Sequence[Machine] = ()) -> Finding:
        """Return whether each type is offered in one of its pool's zones, and in those where it takes the place of a freed machine."""
        topic = "instance types"
        types = matching({"instance-type": sorted(set(map(_type_of, new)))})
        try:
            offers = self._api.items(
                "ec2", "describe_instance_type_offerings", "InstanceTypeOfferings", LocationType="availability-zone", Filters=types
            )
            offered = {(offer["InstanceType"], offer["Location"]) for offer in offers}
        except CloudError as error:
            return Finding.skipped(topic, str(error))
        problems = set()
        for pool in new:
            zones = {zone for name, zone in offered if name == _type_of(pool)}
            kept = {machine.zone for machine in freed if machine.pool == pool.name and (not pool.zones or machine.zone in pool.zones)}
            if lacking := kept - zones or (set(pool.zones) if zones.isdisjoint(pool.zones) else set()):
                problems.add(f"{_type_of(pool)} is not offered in {', '.join(sorted(lacking))}")
            elif not zones:
                problems.add(f"{_type_of(pool)} is not offered in this region")
        return Finding.failed(topic, f"{'; '.join(sorted(problems))}: choose another type or zone") if problems else Finding(topic, "")

    def _room(self, quota: Quota, needed: int, count_used: Callable[[], int]) -> Finding:
        topic = f"quota of {quota.title}"
        try:
            limit = int(self._applied(quota)["Value"])
            free = max(limit - count_used(), 0)
        except CloudError as error:
            return Finding.skipped(topic, str(error))
        figures = f"{needed} more needed, {free} of {limit} free"
        if needed <= free:
            return Finding(topic, figures)
        advice = f"free some, or request more of {quota.code} in Service Quotas for {self._api.resolved_region}"
        return Finding.failed(topic, f"{figures}: {advice}")

    def _applied(self, quota: Quota) -> Item:
        applied: Item = self._api.call("service-quotas", "get_service_quota", ServiceCode=quota.service, QuotaCode=quota.code)["Quota"]
        return applied

    def _used_vcpus(self, freed: Sequence[Machine], *, is_spot: bool) -> int:
        running = matching({"instance-state-name": ["pending", "running"]})
        lifecycle = "spot" if is_spot else None
        freed_ids = {machine.provider_id.rpartition("/")[2] for machine in freed}
        return sum(
            self._standard_vcpus(instance["InstanceType"])
            for reservation in self._api.items("ec2", "describe_instances", "Reservations", Filters=running)
            for instance in reservation["Instances"]
            if instance.get("InstanceLifecycle") == lifecycle and instance["Placement"].get("Tenancy") != "host"
            if instance["InstanceId"] not in freed_ids
        )

    def _used_vpcs(self) -> int:
        """The list also has the VPCs that other accounts share with this one."""
        account = self._applied(VPCS)["QuotaArn"].split(":")[4]
        return sum(vpc["OwnerId"] == account for vpc in self._api.items("ec2", "describe_vpcs", "Vpcs"))

    def _used_addresses(self) -> int:
        """The list also has addresses from the user's own ranges, and those that AWS' services manage."""
        addresses = self._api.items("ec2", "describe_addresses", "Addresses")
        return sum(address.get("PublicIpv4Pool", "amazon") == "amazon" and not address.get("ServiceManaged") for address in addresses)

    def _standard_vcpus(self, name: str) -> int:
        return int(self._described(name)["VCpuInfo"]["DefaultVCpus"]) if STANDARD_TYPE.match(name) else 0

    def _described(self, name: str) -> Item:
        if name not in self._types:
            (self._types[name],) = self._api.call("ec2", "describe_instance_types", InstanceTypes=[name])["InstanceTypes"]
        return self._types[name]


def _type_of(pool: PoolConfig) -> str:
    return pool.type or DEFAULT_TYPE
