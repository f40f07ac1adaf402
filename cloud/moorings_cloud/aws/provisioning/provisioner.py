"""The provisioning port on AWS."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial

from moorings_cloud.aws.tags import RESOURCE
from moorings_cloud.disks.waiting import until
from moorings_cloud.engine.errors import CloudError, InvalidConfiguration, NoCapacity, OutcomeUnknown, ResourceInUse, Throttled
from moorings_cloud.engine.infrastructure import PATIENCE, converge, infrastructure
from moorings_cloud.engine.inventory import GRACE
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.plan import Step
from moorings_cloud.engine.stacks import Stacks
from moorings_cloud.engine.teardown import attempt_all
from moorings_core.ports.findings import Finding
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import (
    CloudResource,
    ClusterSettings,
    HostKeysUnavailable,
    Machine,
    Provisioner,
    ProvisioningContext,
    ZoneExhausted,
)

from . import launch
from .account import Account
from .account_limits import AccountLimits
from .blueprint import Blueprint
from .buckets import AwsBuckets
from .calls import advising, api_of
from .identity import IDENTITY
from .leftovers import Leftovers
from .machines import Machines
from .ownership import Mark, tag
from .site import Site
from .tagged_type import NETWORK

STRAY = "a Spot request launched it in place of a terminated one, without tags"


class AwsProvisioner(Provisioner):
    """One cluster in one region. See `ports.provisioning.Provisioner`."""

    keeps_keys = False

    def __init__(self, context: ProvisioningContext) -> None:
        blueprint = Blueprint(context.config)
        self._context = context
        self._api = api_of(context.config)
        self._mark = Mark(context.config.name, context.uid, blueprint.user_tags)
        self._site = Site(self._api, self._mark, blueprint)
        self._images = launch.Images(self._api)
        self._machines = Machines(self._api, self._mark, elastic=blueprint.external_addresses)
        self._leftovers = Leftovers(self._api, self._mark, context.config)
        self._account = Account(self._api, context, self._mark, self._images)
        self._known: Sequence[Observed] | None = None

    @advising()
    def plan(self) -> Sequence[CloudResource]:
        """Check the file against the cloud, and return what would be created or changed."""
        with self._stacks() as stacks:
            steps = self._checked(stacks, self._site.desired(_all(stacks)))
        return [CloudResource(step.key.type.replace("-", " "), step.key.name, step.reason, step.verb) for step in steps]

    @advising()
    def ask_account(self, new: Sequence[PoolConfig]) -> Sequence[Finding]:
        """Return what the account's plan, quotas and permissions say about new machines."""
        vpc = Blueprint(self._context.config).vpc or self._site.vpc(self._existing())
        return list(self._account.ask(new, needs_vpc=not vpc))

    @advising()
    def ask_exchange(self, new: Sequence[PoolConfig], freed: Sequence[Machine]) -> Sequence[Finding]:
        """Return what the account's plan, quotas and zones say about machines that take the place of others."""
        limits = AccountLimits(self._api)
        return [limits.plan(new), *limits.quotas(new, vpcs=0, addresses=0, freed=freed), limits.offerings(new, freed)]

    @advising()
    def billed(self, new: Sequence[PoolConfig]) -> Sequence[str]:
        """Return the instances with their root volumes and addresses."""
        return list(self._account.billed(new))

    @advising()
    def ensure_infrastructure(self) -> ClusterSettings:
        """Create or correct the role, the network and the security groups."""
        with self._stacks() as stacks:
            desired = self._site.desired(_all(stacks))
            self._checked(stacks, desired)
            for stack, resources in desired.items():
                asyncio.run(converge(stacks, stack, resources))
            self._known = _all(stacks)
        return self.settings()

    @advising()
    def settings(self) -> ClusterSettings:
        """Return the region and the VPC."""
        region = {"region": self._api.resolved_region}
        return ClusterSettings({**region, "vpc": self._site.vpc(self._existing())}, region)

    @advising()
    def default_zones(self) -> Sequence[str]:
        """Return the region's first three zones, or those of the subnets in an existing VPC."""
        return self._site.default_zones(self._existing() if Blueprint(self._context.config).vpc else ())

    @advising()
    def machines(self) -> Sequence[Machine]:
        """Return the instances that are not terminated."""
        return self._machines.listed()

    @advising()
    def deviations(self, pool: PoolConfig) -> Mapping[str, Sequence[str]]:
        """Return how each machine of a pool differs from it."""
        return self._machines.deviations(pool)

    @advising()
    def create_machine(self, name: str, pool: PoolConfig, zone: str) -> Machine:
        """Return a running machine. Raises ZoneExhausted."""

        def arguments() -> Mapping[str, object]:
            placement = self._site.placement(self._existing(), pool, zone)
            return launch.arguments(self._context, self._mark, name, pool, self._images.of(pool), placement)

        try:
            return self._machines.ensure(name, arguments)
        except NoCapacity as error:
            raise ZoneExhausted(str(error)) from None

    @advising()
    def host_keys(self, machine: Machine) -> Sequence[str]:
        """Return the keys that the machine has written to its console."""
        try:
            return self._machines.host_keys(machine)
        except (Throttled, OutcomeUnknown) as error:
            raise HostKeysUnavailable(str(error)) from error

    @advising()
    def keep_host_keys(self, machine: Machine, keys: Sequence[str]) -> None:
        """Save one in a tag of the instance."""
        self._machines.keep_host_keys(machine, keys)

    @advising()
    def authorize_key(self, machine: Machine, public_key: str) -> None:
        """Send a key through EC2 Instance Connect."""
        self._machines.authorize_key(machine, self._context.ssh_user, public_key)

    @advising()
    def can_resize(self, machine: Machine, pool: PoolConfig) -> bool:
        """Whether another type is all that it lacks, and it can have that."""
        return self._machines.can_resize(machine, pool)

    @advising()
    def resize_machine(self, machine: Machine, pool: PoolConfig) -> None:
        """Stop it, and set its type."""
        self._machines.resize(machine, pool)

    @advising()
    def delete_machine(self, machine: Machine) -> None:
        """Terminate an instance, with its Spot request and its address."""
        self._machines.delete(machine)

    @advising()
    def delete_billed(self, *, delete_disks: bool) -> None:
        """Delete Spot requests, addresses, load balancers and volumes. What a remaining machine uses is left."""
        has_machines = bool(self._machines.listed())
        deletions: list[Callable[[], object]] = [self._machines.spot_requests.cancel]
        if not has_machines:  # a server's address goes before the server
            deletions.append(self._machines.addresses.release)
        if vpc := self._site.vpc(self._existing(again=True)):
            deletions.append(lambda: asyncio.run(self._leftovers.delete_in_network(vpc, 0 if has_machines else PATIENCE)))
        if delete_disks:
            deletions.append(partial(self._leftovers.delete_disks, skips_attached=has_machines))
        attempt_all(deletions)

    @advising()
    def destroy(self, *, delete_disks: bool) -> None:
        """Delete what the cluster made, then its infrastructure."""
        if machines := self._machines.listed():
            raise ResourceInUse(f"the cluster still has the machine {machines[0].name}: repeat this command")
        self._machines.spot_requests.cancel()
        if strays := self._machines.spot_requests.strays():
            raise ResourceInUse(f"{STRAY}: run `aws ec2 terminate-instances --instance-ids {' '.join(strays)}`, then repeat this command")
        self._machines.addresses.release()
        with self._stacks() as stacks:
            if vpc := self._site.vpc(_all(stacks)):
                asyncio.run(self._leftovers.delete_in_network(vpc))
            (self._leftovers.delete_disks if delete_disks else self._leftovers.keep_disks)()
            try:
                asyncio.run(converge(stacks, NETWORK, ()))
            except CloudError as error:
                if not vpc or "DependencyViolation" not in str(error):
                    raise
                raise ResourceInUse(f"{error}. {self._site.obstacles(vpc)}") from None
            asyncio.run(converge(stacks, IDENTITY, ()))
        until(lambda: None if self._existing(again=True) else True, GRACE, "AWS no longer lists what was deleted")

    @advising()
    def resources(self) -> Sequence[CloudResource]:
        """Return all that the cluster has, apart from its machines."""
        existing = self._existing(again=True)
        resources = [CloudResource(item.type.replace("-", " "), item.name, _id_detail(item)) for item in existing]
        resources += [CloudResource("elastic IP", item["PublicIp"], tag(item, RESOURCE)) for item in self._machines.addresses.listed()]
        resources += [CloudResource("instance", name, STRAY) for name in self._machines.spot_requests.strays()]
        vpc = self._site.vpc(existing)
        return [*resources, *(self._leftovers.in_network(vpc) if vpc else ()), *self._leftovers.disks()]

    def buckets(self) -> AwsBuckets:
        """Return the buckets for backups."""
        return AwsBuckets(self._api, self._mark, Blueprint(self._context.config).instance_profile)

    @contextmanager
    def _stacks(self) -> Iterator[Stacks]:
        with infrastructure("aws", self._site.types) as stacks:
            asyncio.run(stacks.refresh())
            yield stacks

    def _existing(self, *, again: bool = False) -> Sequence[Observed]:
        if again or self._known is None:
            self._known = [resource for kind in self._site.types.values() for resource in kind.list()]
        return self._known

    def _checked(self, stacks: Stacks, desired: Mapping[str, Sequence[Resource]]) -> list[Step]:
        """Return the plan. Raises InvalidConfiguration if a pool can't be launched, or the plan would replace what machines are in."""
        for pool in self._context.config.machines.pools:
            self._images.of(pool)
        steps = [step for stack, resources in desired.items() for step in stacks.plan(stack, resources)]
        if replaced := [step for step in steps if step.verb == "delete" and step.fields]:
            raise InvalidConfiguration(
                f"the file no longer fits {replaced[-1].key} ({replaced[-1].reason}): undo the change to cloud.parameters.vpc or"
                " machines.parameters.vpcRange, or delete the cluster first"
            )
        return steps


def _all(stacks: Stacks) -> list[Observed]:
    return [resource for stack in (IDENTITY, NETWORK) for resource in stacks.inventory.stack(stack)]


def _id_detail(resource: Observed) -> str:
    return "" if resource.outputs["id"] == resource.name else resource.outputs["id"]
