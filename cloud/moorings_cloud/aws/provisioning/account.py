"""What is asked of an account before machines are created, and what they add to its bill.

Permissions are tried with DryRun, which needs no right of its own. Source: that parameter in botocore's model of EC2.
"""

from collections.abc import Iterator, Sequence

from moorings_cloud.allow_from import judge_allow_from
from moorings_cloud.aws.client import Api
from moorings_cloud.engine.errors import CloudError
from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.machines import SERVER, PoolConfig
from moorings_core.ports.provisioning import ProvisioningContext

from . import launch
from .account_limits import AccountLimits
from .addresses import Addresses
from .blueprint import Blueprint
from .calls import POLICY_ADVICE, has_code
from .ownership import Mark

NO_DRY_RUN = Finding.skipped("other permissions, such as those to delete, and a new account's restrictions", "they show only on use")


class Account:
    """The account of one cluster. `new` in its methods has the pool of each new machine."""

    def __init__(self, api: Api, context: ProvisioningContext, mark: Mark, images: launch.Images) -> None:
        self._api = api
        self._context = context
        self._blueprint = Blueprint(context.config)
        self._mark = mark
        self._images = images

    def ask(self, new: Sequence[PoolConfig], *, needs_vpc: bool) -> Iterator[Finding]:
        """Yield the answers. Raises CloudError."""
        blueprint = self._blueprint
        limits = AccountLimits(self._api)
        addresses = self._missing_addresses(new)
        yield judge_allow_from(blueprint.config.machines.allow_from, has_external_addresses=blueprint.external_addresses)
        yield limits.plan(new)
        yield from limits.quotas(new, vpcs=int(needs_vpc), addresses=addresses)
        yield limits.offerings(new)
        if needs_vpc:
            yield self._may_create("vpc", "create_vpc", CidrBlock=str(blueprint.vpc_range))
            yield self._may_create("internet-gateway", "create_internet_gateway")
        if addresses:
            yield self._may_create("elastic-ip", "allocate_address", Domain="vpc")
        yield from (self._may_launch(pool) for pool in blueprint.config.machines.pools if pool in new)
        yield NO_DRY_RUN

    def billed(self, new: Sequence[PoolConfig]) -> Iterator[str]:
        """Yield each resource that costs money. Raises CloudError."""
        for pool in new:
            market = "Spot" if pool.spot else "On-Demand"
            yield f"{market} instance {pool.type or launch.DEFAULT_TYPE}"
            yield f"root volume, {launch.root_volume_gib(pool, self._images.of(pool))} GiB gp3"
            if self._blueprint.external_addresses:
                yield "public IPv4 address"

    def _missing_addresses(self, new: Sequence[PoolConfig]) -> int:
        """A server takes over the address of a lost predecessor."""
        if not self._blueprint.external_addresses:
            return 0
        servers = sum(SERVER in pool.roles for pool in new)
        unused = sum(not address.get("AssociationId") for address in Addresses(self._api, self._mark).listed())
        return max(servers - unused, 0)

    def _may_create(self, kind: str, operation: str, **parameters: object) -> Finding:
        tags = self._mark.specifications(self._mark.name, kind)
        return self._dry_run(f"permission to create the {kind}", operation, TagSpecifications=tags, **parameters)

    def _may_launch(self, pool: PoolConfig) -> Finding:
        """The cluster's network may not exist yet, so EC2 judges a launch in the default VPC. Only the instance itself is the same."""
        name = f"{self._mark.name}-{pool.name}-1"
        nowhere = launch.Placement("", (), "")
        arguments = dict(launch.arguments(self._context, self._mark, name, pool, self._images.of(pool), nowhere))
        del arguments["NetworkInterfaces"]
        answer = self._dry_run(f"permission to launch the pool {pool.name}", "run_instances", **arguments)
        if answer.verdict == Verdict.FAILED and ":instance/" not in answer.text:
            return Finding.skipped(answer.area, "your policy allows no trial outside the cluster's network")
        return answer

    def _dry_run(self, topic: str, operation: str, **parameters: object) -> Finding:
        try:
            self._api.call("ec2", operation, DryRun=True, **parameters)
        except CloudError as error:
            if has_code(error, "DryRunOperation"):
                return Finding(topic, "")
            if has_code(error, "UnauthorizedOperation"):
                return Finding.failed(topic, f"{error}. {POLICY_ADVICE}")
            return Finding.skipped(topic, str(error))
        raise CloudError(f"the endpoint has ignored DryRun and carried out {operation}: `moorings cluster delete` removes the result")
