"""What is asked of a project before machines are created, and what they add to its bill.

Source: projects.testIamPermissions in the discovery document cloudresourcemanager.v1. It needs no permission of its own.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial

from moorings_cloud.allow_from import judge_allow_from
from moorings_cloud.engine.errors import CloudError
from moorings_cloud.gce.disk_types import boot_disk_type
from moorings_cloud.gce.permissions import BUCKET, IDENTITY, permissions
from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import is_trial

from .blueprint import Blueprint
from .instance_body import DEFAULT_TYPE, boot_disk_gib
from .project import COMPUTE, RESOURCE_MANAGER, ProjectApi
from .quotas import Demand

ROLE_ADVICE = "`moorings cloud permissions gce --role creator` lists the rights"
QUOTA_ADVICE = "Request more under IAM & Admin, Quotas in Google's console, or use fewer or smaller machines"
FOR_MACHINES = (
    "compute.disks.create",
    "compute.instances.create",
    "compute.instances.getGuestAttributes",
    "compute.instances.setLabels",
    "compute.instances.setMetadata",
    "compute.instances.setTags",
)
FOR_TRIALS = tuple(f"compute.{kind}.delete" for kind in ("instances", "disks", "snapshots", "addresses", "forwardingRules"))
"""Without these, a trial would leave something that is billed"""
FOR_INFRASTRUCTURE = {
    "network": "compute.networks.create",
    "subnetwork": "compute.subnetworks.create",
    "router": "compute.routers.create",
    "service account": "iam.serviceAccounts.create",
    "role": "iam.roles.create",
    "role binding": "resourcemanager.projects.setIamPolicy",
}
"""By the type of resource. The rest of the role may be unneeded, or granted elsewhere, as on the host project of a shared VPC"""


class Account:
    """The project of one cluster. `new` has the pool of each new machine, and `missing` the types of infrastructure to create."""

    def __init__(self, api: ProjectApi, blueprint: Blueprint, new: Sequence[PoolConfig], missing: Collection[str]) -> None:
        self._api = api
        self._blueprint = blueprint
        self._new = new
        self._missing = missing

    def ask(self, disabled: Sequence[str]) -> Iterator[Finding]:
        """Yield the answers. `disabled` has the APIs that are yet to be enabled."""
        blueprint = self._blueprint
        if blueprint.settings.firewalls:
            yield judge_allow_from(blueprint.allow_from, has_external_addresses=blueprint.external_addresses)
        if disabled:
            yield Finding("APIs", f"{', '.join(disabled)} will be enabled, and the project is then asked again", verdict=Verdict.WARNING)
        else:
            yield Finding("APIs", "")
        yield self._permissions()
        if COMPUTE in disabled:
            yield Finding.skipped("quotas", f"the API {COMPUTE} is not enabled")
        else:
            yield from ask_quotas(Demand(self._api, blueprint, self._new), blueprint, networks=int("network" in self._missing))
        yield Finding.skipped("organization policies and a free trial's limits", "they show only on use")

    def billed(self) -> Iterator[str]:
        """Yield each resource that costs money."""
        for pool in self._new:
            machine_type = pool.type or DEFAULT_TYPE
            yield f"Spot VM {machine_type}" if pool.spot else f"machine {machine_type}"
            yield f"boot disk, {boot_disk_gib(pool)} GiB {boot_disk_type(machine_type)}"
            if self._blueprint.external_addresses:
                yield "external IPv4 address"
        if "router" in self._missing:
            yield "Cloud NAT gateway"

    def _permissions(self) -> Finding:
        topic = "permissions"
        try:
            if self._api.disabled([RESOURCE_MANAGER]):
                return Finding.skipped(topic, f"the API {RESOURCE_MANAGER} is not enabled")
            lacking = self._lacking()
        except CloudError as error:
            return Finding.skipped(topic, str(error))
        if not lacking:
            return Finding(topic, "")
        essential = {*FOR_MACHINES, *(name for kind, name in FOR_INFRASTRUCTURE.items() if kind in self._missing)}
        if is_trial(self._blueprint.uid):
            essential.update(FOR_TRIALS)
        verdict = Verdict.FAILED if lacking & essential else Verdict.WARNING
        return Finding(topic, f"on the project {self._api.project} you lack {', '.join(sorted(lacking))}; {ROLE_ADVICE}", verdict=verdict)

    def _lacking(self) -> set[str]:
        unneeded = [BUCKET, IDENTITY] if self._blueprint.service_account else [BUCKET]
        wanted = permissions("creator", without=unneeded)
        path = f"projects/{self._api.project}:testIamPermissions"
        answer = self._api.rest(RESOURCE_MANAGER, "POST", path, body={"permissions": wanted})
        return set(wanted).difference(answer.get("permissions", ()))


def ask_quotas(demand: Demand, blueprint: Blueprint, networks: int = 0) -> Iterator[Finding]:
    """Yield whether the quotas leave room for some machines and new networks."""
    regional = _room(f"quotas in {blueprint.settings.region}", demand.regional_shortages)
    yield regional
    yield _room("global quotas", partial(demand.global_shortages, networks))
    if regional.verdict != Verdict.SKIPPED and (kinds := demand.uncounted()):
        yield Finding.skipped(f"CPU quota of {', '.join(kinds)}", "look it up under IAM & Admin, Quotas")


def _room(topic: str, read_shortages: Callable[[], Sequence[str]]) -> Finding:
    try:
        shortages = read_shortages()
    except CloudError as error:
        return Finding.skipped(topic, str(error))
    if shortages:
        return Finding.failed(topic, f"{'; '.join(shortages)}. {QUOTA_ADVICE}")
    return Finding(topic, "")
