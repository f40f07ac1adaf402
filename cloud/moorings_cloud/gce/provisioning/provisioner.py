"""The provisioning port on Compute Engine."""

import asyncio
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cached_property, partial

from moorings_cloud.engine.errors import AccessDenied, CloudError, InvalidConfiguration, OutcomeUnknown, QuotaExceeded, Throttled
from moorings_cloud.engine.executor import own
from moorings_cloud.engine.infrastructure import converge, infrastructure
from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.plan import Step
from moorings_cloud.engine.provider import ResourceType
from moorings_cloud.engine.stacks import StackError, Stacks
from moorings_cloud.engine.teardown import attempt_all, delete_stacks
from moorings_cloud.gce.kinds import FIREWALL
from moorings_cloud.gce.partial_lists import outage
from moorings_cloud.gce.paths import last, mark_of, path_of, usual_zones
from moorings_cloud.gce.resources import JsonResources
from moorings_core.ports.findings import Finding
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import (
    CloudResource,
    ClusterSettings,
    HostKeysUnavailable,
    KeptDisks,
    Machine,
    Provisioner,
    ProvisioningContext,
)

from . import identity, kept_disks, network, preflight
from .account import QUOTA_ADVICE, ROLE_ADVICE, Account, ask_quotas
from .blueprint import check_blueprint, check_range, read_blueprint
from .buckets import GceBuckets
from .instance_body import to_machine
from .leftovers import PATIENCE, Leftovers
from .machines import Machines
from .project import COMPUTE, IAM, PROPAGATION_SECONDS, RESOURCE_MANAGER, ProjectApi
from .quotas import Demand, check_quotas

KINDS = {"firewall": "firewall rule", "router": "router with Cloud NAT", "address": "reserved address", "role": "custom role"}
ADVICE = {
    AccessDenied: f"Log in with `gcloud auth application-default login`; {ROLE_ADVICE}",
    QuotaExceeded: QUOTA_ADVICE,
}


@contextmanager
def _advised() -> Iterator[None]:
    """Add what to do to Google's reason."""
    try:
        yield
    except CloudError as error:
        causes = error.errors if isinstance(error, StackError) else [error, error.__cause__]
        for kind, advice in ADVICE.items():
            if any(isinstance(cause, kind) for cause in causes):
                raise kind(f"{str(error).rstrip('.')}. {advice}") from error
        raise


class GceProvisioner(Provisioner):
    """One cluster in one region of a project. In a project whose APIs are not enabled, nothing exists yet."""

    keeps_keys = True
    host_key_seconds = 10.0
    """Google allows ten queries a minute, and may drop keys that are written at higher rates. Source: its guide to guest attributes"""

    def __init__(self, context: ProvisioningContext) -> None:
        self._blueprint = blueprint = read_blueprint(context)
        self._api = api = ProjectApi(blueprint.settings)
        settings = blueprint.settings
        regional = {"project": settings.project, "region": settings.region}
        names = f'name eq "{blueprint.names}"'
        self._compute_types = {
            kind.type: JsonResources(api, blueprint.owner, kind, place, names=names, optional=kind is FIREWALL and not settings.firewalls)
            for kind, place in (
                (network.NETWORK, {"project": settings.project}),
                (network.SUBNETWORK, regional),
                (network.ROUTER, regional),
                (FIREWALL, {"project": settings.network_project}),
                (network.ADDRESS, regional),
            )
        }
        self._machines = Machines(api, blueprint, context, self._compute_types["address"], lambda: self._subnetwork)
        self._leftovers = Leftovers(api, blueprint)

    @cached_property
    def _disabled(self) -> list[str]:
        return self._api.disabled([COMPUTE] if self._blueprint.service_account else [COMPUTE, IAM, RESOURCE_MANAGER])

    @cached_property
    def _subnetwork(self) -> str:
        settings = self._blueprint.settings
        if self._blueprint.owns_network:
            return f"projects/{settings.project}/regions/{settings.region}/subnetworks/{self._blueprint.prefix}"
        return path_of(preflight.existing_subnetwork(self._api, self._blueprint)["selfLink"])

    def _types(self) -> Mapping[str, ResourceType]:
        api, blueprint = self._api, self._blueprint
        types: dict[str, ResourceType] = dict(self._compute_types)
        if not blueprint.service_account:
            types["service account"] = identity.ServiceAccounts(api, blueprint)
            types["role"] = identity.Roles(api, blueprint)
            types["role binding"] = identity.Bindings(api, blueprint)
        return types

    def _desired(self) -> Mapping[str, Sequence[Resource]]:
        accounts = () if self._blueprint.service_account else identity.identity_resources(self._blueprint)
        return {network.STACK: network.network_resources(self._blueprint), identity.STACK: accounts}

    @contextmanager
    def _stacks(self) -> Iterator[Stacks]:
        """Yield the stacks, with what exists in the APIs that are enabled."""
        with infrastructure("gce", self._types()) as stacks:
            if COMPUTE not in self._disabled:
                asyncio.run(stacks.refresh(*(self._compute_types if self._disabled else ())))
            yield stacks

    @_advised()
    def find_uid(self) -> str:
        """Return the UID that resources with the cluster's name carry, "" if there are none."""
        if COMPUTE in self._disabled:
            return ""
        instances = self._machines.instances()
        preflight.check_region(self._blueprint, instances)
        documents = [*instances, *(document for kind in self._compute_types.values() for document in kind.documents())]
        if not self._blueprint.service_account and IAM not in self._disabled:
            documents += identity.list_iam(self._api, "serviceAccounts") + identity.list_iam(self._api, "roles")
        owners = {mark_of(document).cluster.partition("/") for document in documents}
        uids = sorted(uid for name, _, uid in owners if name == self._blueprint.config.name and uid)
        if len(uids) > 1:
            raise InvalidConfiguration(
                f"project {self._api.project} has resources of {len(uids)} clusters named {self._blueprint.config.name}, with the UIDs "
                f"{', '.join(uids)} in their descriptions: delete those of all but one in Google's console"
            )
        return uids[0] if uids else ""

    @_advised()
    def plan(self) -> Sequence[CloudResource]:
        """Check the file, against the project as far as its APIs are enabled, and return what would be created or changed."""
        self._check()
        with self._stacks() as stacks:
            steps = self._steps(stacks)
        apis = [CloudResource("API", f"{api}.googleapis.com", "to be enabled") for api in self._disabled]
        return [*apis, *map(_planned, steps)]

    @_advised()
    def ask_account(self, new: Sequence[PoolConfig]) -> Sequence[Finding]:
        """Return what the project's APIs, permissions and quotas say about new machines."""
        return list(self._account(new).ask(self._disabled))

    @_advised()
    def ask_exchange(self, new: Sequence[PoolConfig], freed: Sequence[Machine]) -> Sequence[Finding]:
        """Return what the quotas say about machines that take the place of others."""
        names = {machine.name for machine in freed}
        instances = [instance for instance in self._machines.described() if instance["name"] in names]
        return list(ask_quotas(Demand(self._api, self._blueprint, new, instances), self._blueprint))

    @_advised()
    def billed(self, new: Sequence[PoolConfig]) -> Sequence[str]:
        """Return the machines with their boot disks and addresses, and a new NAT gateway."""
        return list(self._account(new).billed())

    def _account(self, new: Sequence[PoolConfig]) -> Account:
        with self._stacks() as stacks:
            missing = {step.key.type for step in self._steps(stacks) if step.verb == "create"}
        return Account(self._api, self._blueprint, new, missing)

    def enable_apis(self) -> bool:
        """Enable those that the cluster needs, and return whether any was disabled."""
        if not self._disabled:
            return False
        self._check()
        self._enable()
        return True

    def _check(self) -> None:
        blueprint = self._blueprint
        check_blueprint(blueprint)
        if blueprint.owns_network:
            check_range(blueprint, blueprint.subnet_range, "set machines.parameters.subnetRange to another one")
        if COMPUTE not in self._disabled:
            preflight.check_pools(self._api, blueprint, self.default_zones())
            if not blueprint.owns_network:
                preflight.check_subnetwork(blueprint, preflight.existing_subnetwork(self._api, blueprint))
            instances = self._machines.own_instances()
            preflight.check_machines(blueprint, instances, self._subnetwork)
            check_quotas(self._api, blueprint, [to_machine(instance) for instance in instances])

    def _steps(self, stacks: Stacks) -> list[Step]:
        """Return the plan. Raises CloudError if it would replace the network under the machines, or needs a foreign resource's name."""
        steps = [step for stack, resources in self._desired().items() for step in stacks.plan(stack, resources)]
        for step in steps:
            if step.verb == "delete" and (step.key.type in ("network", "subnetwork", "router") or "network" in step.fields):
                raise InvalidConfiguration(f"the network of a cluster can't be changed ({step.key}: {step.reason}): restore it in the file")
            kind = self._compute_types.get(step.key.type) if step.verb == "create" and COMPUTE not in self._disabled else None
            if kind and step.resource and (observed := kind.find(step.key.name)):
                own(step.resource, observed)
        return steps

    @_advised()
    def ensure_infrastructure(self) -> ClusterSettings:
        """Enable the APIs, and create or correct the network and the servers' service account."""
        self.enable_apis()
        self._check()
        self._settle()
        with self._stacks() as stacks:
            self._steps(stacks)
            for stack, resources in self._desired().items():
                asyncio.run(converge(stacks, stack, resources, PROPAGATION_SECONDS))
        return self.settings()

    def _enable(self) -> None:
        self._api.enable(self._disabled)
        self._disabled.clear()

    def _settle(self) -> None:
        """Wait for what a killed process has begun. How it ends is seen in what exists then."""
        for operation in self._api.reachable("global_operations", filter="status != DONE").items:
            if re.fullmatch(self._blueprint.names, last(operation.get("targetLink", ""))):
                with suppress(CloudError):
                    self._api.finish(operation, self._api.project)

    @_advised()
    def settings(self) -> ClusterSettings:
        """Return the network, and the tag that load balancers' firewall rules are limited to. Servers use their own account."""
        blueprint = self._blueprint
        cloud: dict[str, object] = {"subnetwork": last(self._subnetwork), "nodeTags": [blueprint.prefix]}
        if blueprint.owns_network:
            cloud["network"] = blueprint.prefix
        return ClusterSettings(cloud, creator_only=("credentialsFile",))

    @_advised()
    def default_zones(self) -> Sequence[str]:
        """Return the zones of the region. Before the API is enabled they can't be read, and are the usual ones."""
        region = self._blueprint.settings.region
        return usual_zones(region) if COMPUTE in self._disabled else preflight.region_zones(self._api, region)

    @_advised()
    def machines(self) -> Sequence[Machine]:
        """Return the cluster's machines."""
        return () if COMPUTE in self._disabled else [to_machine(instance) for instance in self._machines.own_instances()]

    def unreachable_zones(self) -> Sequence[str]:
        """Return the zones of the region that the last list of machines has left out."""
        return self._machines.unreachable_zones

    @_advised()
    def deviations(self, pool: PoolConfig) -> Mapping[str, Sequence[str]]:
        """Return how each machine of a pool differs from it."""
        return self._machines.deviations(pool)

    @_advised()
    def create_machine(self, name: str, pool: PoolConfig, zone: str) -> Machine:
        """Return the machine once it runs."""
        return self._machines.create(name, pool, zone)

    @_advised()
    def host_keys(self, machine: Machine) -> Sequence[str]:
        """Return its host keys from the guest attributes."""
        try:
            return self._machines.host_keys(machine)
        except (Throttled, OutcomeUnknown) as error:
            raise HostKeysUnavailable(str(error)) from error

    @_advised()
    def authorize_key(self, machine: Machine, public_key: str) -> None:
        """Add a key to the instance's metadata."""
        self._machines.authorize_key(machine, public_key)

    @_advised()
    def can_resize(self, machine: Machine, pool: PoolConfig) -> bool:
        """Whether another type is all that it lacks, and it can have that."""
        return self._machines.can_resize(machine, pool)

    @_advised()
    def resize_machine(self, machine: Machine, pool: PoolConfig) -> None:
        """Stop it, and set its type."""
        self._machines.resize(machine, pool)

    @_advised()
    def delete_machine(self, machine: Machine) -> None:
        """Delete a machine with its boot disk and its reserved addresses."""
        self._machines.delete(machine)

    @_advised()
    def delete_billed(self, *, delete_disks: bool) -> None:
        """Delete load balancers, disks, reserved addresses and the NAT gateway. What a remaining machine uses is left."""
        if COMPUTE in self._disabled:
            return
        self._settle()
        has_machines = bool(self.machines() or self.unreachable_zones())
        deletions: list[Callable[[], object]] = [self._leftovers.delete_network_resources]
        if delete_disks:
            deletions.append(partial(self._leftovers.delete_storage, skips_attached=has_machines))
        attempt_all([*deletions, partial(self._delete_addresses_and_nat, 0 if has_machines else PATIENCE)])

    def _delete_addresses_and_nat(self, patience: float) -> None:
        with infrastructure("gce", {name: self._compute_types[name] for name in ("address", "router")}) as stacks:
            asyncio.run(stacks.refresh())
            asyncio.run(delete_stacks(stacks, patience))

    @_advised()
    def destroy(self, *, delete_disks: bool) -> None:
        """Delete all but the machines. The infrastructure goes last, because the cluster's UID is found by it."""
        if COMPUTE in self._disabled:
            return
        self._enable()
        self._settle()
        if machines := self.machines():
            raise CloudError(f"the cluster still has machines: {', '.join(machine.name for machine in machines)}; run the command again")
        if zones := self.unreachable_zones():
            raise outage(zones[0])
        self._leftovers.delete_network_resources()
        if delete_disks:
            self._leftovers.delete_storage()
        else:
            kept_disks.mark(self._api, self._blueprint)
        with self._stacks() as stacks:
            for stack in (network.ADDRESS_STACK, identity.STACK, network.STACK):
                asyncio.run(converge(stacks, stack, (), PATIENCE))

    @_advised()
    def kept_disks(self) -> KeptDisks:
        """Return the clusters that have left disks or snapshots."""
        return KeptDisks() if COMPUTE in self._disabled else kept_disks.find(self._api, self._blueprint)

    def buckets(self) -> GceBuckets:
        """Return the buckets for backups."""
        return GceBuckets(self._api, self._blueprint, self._machines.own_instances)

    @_advised()
    def resources(self) -> Sequence[CloudResource]:
        """Return all that the cluster has apart from machines."""
        if COMPUTE in self._disabled:
            return ()
        with self._stacks() as stacks:
            observed = [resource for stack in sorted(stacks.inventory.stacks) for resource in stacks.inventory.stack(stack)]
        own_resources = [_described(*resource.key, resource.spec.get("address", "")) for resource in observed]
        return [*own_resources, *self._leftovers.resources()]


def _described(resource_type: str, name: str, detail: str) -> CloudResource:
    return CloudResource(KINDS.get(resource_type, resource_type), name, detail)


def _planned(step: Step) -> CloudResource:
    detail = "" if step.verb == "create" else step.reason
    return replace(_described(*step.key, detail), action=step.verb)
