"""A cluster's instances, by the names in their tags. Source: the EC2 Developer Guide, "Ensuring idempotency"."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256

from moorings_cloud import cloud_init
from moorings_cloud.aws.client import Api, Item, matching
from moorings_cloud.aws.instances import SCHEME
from moorings_cloud.aws.tags import RESOURCE, pairs
from moorings_cloud.disks.waiting import until
from moorings_cloud.engine.errors import CloudError, InvalidConfiguration, NoCapacity, ResourceNotFound
from moorings_cloud.engine.infrastructure import PATIENCE
from moorings_core.ports.machines import POOL_LABEL, SERVER, PoolConfig
from moorings_core.ports.provisioning import Machine, MachineState

from .addresses import Addresses
from .calls import has_code, patiently
from .launch import DEFAULT_TYPE, FREE_PLAN_ADVICE, deviations
from .ownership import ROLES, Mark, tag
from .spot_requests import SpotRequests

STATES = {
    "pending": MachineState.STARTING,
    "running": MachineState.RUNNING,
    "stopping": MachineState.STOPPED,
    "stopped": MachineState.STOPPED,
    "shutting-down": MachineState.DELETING,
}
GONE = ("shutting-down", "terminated")
HOST_KEY = "moorings.dev/ssh-host-key"
"""A tag. Its value has room for 256 characters, which is too little for RSA"""
TOKENS = 100
"""How many client tokens are tried for a name. Each earlier instance of that name may have used one up"""


class Machines:
    """elastic: whether servers get Elastic IP addresses."""

    def __init__(self, api: Api, mark: Mark, *, elastic: bool) -> None:
        self._api = api
        self._mark = mark
        self._elastic = elastic
        self._saved_keys: dict[str, str] = {}
        """By the ID of each instance that was seen"""
        self.addresses = Addresses(api, mark)
        self.spot_requests = SpotRequests(api, mark)

    def listed(self) -> list[Machine]:
        """Return all that are not terminated."""
        return [self._machine(instance) for instance in self._describe(self._mark.filters(more={"instance-state-name": [*STATES]}))]

    def deviations(self, pool: PoolConfig) -> dict[str, list[str]]:
        """Return how each machine of a pool differs from it."""
        instances = self._describe(self._mark.filters(more={"instance-state-name": [*STATES], f"tag:{POOL_LABEL}": [pool.name]}))
        volumes = self._api.items("ec2", "describe_volumes", "Volumes", Filters=self._mark.filters()) if pool.disk_size else ()
        sizes = {(use["InstanceId"], use["Device"]): volume["Size"] for volume in volumes for use in volume.get("Attachments", ())}
        found = {}
        for instance in instances:
            size = sizes.get((instance["InstanceId"], instance.get("RootDeviceName")), 0)
            found[tag(instance, RESOURCE)] = list(deviations(instance, size, pool))
        return found

    def ensure(self, name: str, arguments: Callable[[], Item]) -> Machine:
        """Return a running machine: one that exists, or a new one with these arguments. Raises CloudError, NoCapacity among them."""
        known = self._describe(self._mark.filters(name))
        instance = next((instance for instance in known if _state(instance) not in GONE), None)
        if instance is None:
            if known or self.spot_requests.strays(name):  # EC2 lists a terminated instance for only an hour
                self.spot_requests.cancel(name)
            instance = self._launch(name, arguments(), max(known, key=_launch_order)["InstanceId"] if known else "")
        instance_id = instance["InstanceId"]
        if _state(instance) in ("stopping", "stopped"):
            self._await(instance_id, ("stopped",))
            self._api.call("ec2", "start_instances", InstanceIds=[instance_id])
        if _state(instance) != "running":
            instance = self._await(instance_id, ("running",))
        machine = self._machine(instance)
        if self._elastic and SERVER in machine.roles:
            return replace(machine, state=MachineState.RUNNING, external_address=self.addresses.ensure(name, instance_id))
        return machine

    def host_keys(self, machine: Machine) -> list[str]:
        """Return the keys on its console, or else the saved one: the console keeps only its last 64 KB."""
        return self._console_keys(machine) or list(filter(None, [self._saved_keys.get(_id(machine))]))

    def keep_host_keys(self, machine: Machine, keys: Sequence[str]) -> None:
        """Save the Ed25519 key in a tag, unless it is there. Raises CloudError."""
        key = next((key for key in keys if key.startswith("ssh-ed25519 ")), "")
        if key and key != self._saved_keys.get(_id(machine)):
            patiently(lambda: self._api.call("ec2", "create_tags", Resources=[_id(machine)], Tags=pairs({HOST_KEY: key})))
            self._saved_keys[_id(machine)] = key

    def _console_keys(self, machine: Machine) -> list[str]:
        """Instances that are not on Nitro have only a copy that EC2 makes some minutes after a start."""
        try:
            answer = self._api.call("ec2", "get_console_output", InstanceId=_id(machine), Latest=True)
        except ResourceNotFound:  # too new
            return []
        except InvalidConfiguration:
            answer = self._api.call("ec2", "get_console_output", InstanceId=_id(machine))
        return cloud_init.host_keys(answer.get("Output") or "")

    def authorize_key(self, machine: Machine, user: str, public_key: str) -> None:
        """Let a key log in for a minute. Source: SendSSHPublicKey in botocore's model of EC2 Instance Connect."""
        self._api.call("ec2-instance-connect", "send_ssh_public_key", InstanceId=_id(machine), InstanceOSUser=user, SSHPublicKey=public_key)

    def can_resize(self, machine: Machine, pool: PoolConfig) -> bool:
        """Whether another type is all that a machine lacks. Source: the EC2 User Guide, "Compatibility for changing the instance type"."""
        present = self._own(machine)["InstanceType"]
        wanted = pool.type or DEFAULT_TYPE
        if present == wanted or self.deviations(replace(pool, type=present)).get(machine.name):
            return False
        types = self._api.call("ec2", "describe_instance_types", InstanceTypes=[present, wanted])["InstanceTypes"]
        return len({(kind.get("Hypervisor"), "arm64" in kind["ProcessorInfo"]["SupportedArchitectures"]) for kind in types}) == 1

    def resize(self, machine: Machine, pool: PoolConfig) -> None:
        """Stop a machine, and set its type. Raises CloudError."""
        instance_id = self._own(machine)["InstanceId"]
        self._api.call("ec2", "stop_instances", InstanceIds=[instance_id])
        self._await(instance_id, ("stopped",))
        self._api.call("ec2", "modify_instance_attribute", InstanceId=instance_id, InstanceType={"Value": pool.type or DEFAULT_TYPE})

    def _own(self, machine: Machine) -> Item:
        instances = self._describe(self._mark.filters(more={"instance-id": [_id(machine)]}))
        if not instances:
            raise ResourceNotFound(f"the cluster has no instance {_id(machine)}: repeat this command")
        return instances[0]

    def delete(self, machine: Machine) -> None:
        """Terminate it, and wait. Its request and address go first: the instance is what makes a repeated command come back here."""
        instance_id = _id(machine)
        for instance in self._describe(self._mark.filters(more={"instance-id": [instance_id], "instance-state-name": [*STATES]})):
            if _state(instance) not in GONE:
                if instance.get("SpotInstanceRequestId"):
                    self._api.call("ec2", "cancel_spot_instance_requests", SpotInstanceRequestIds=[instance["SpotInstanceRequestId"]])
                if SERVER in machine.roles:
                    self.addresses.release(machine.name)
                with suppress(ResourceNotFound):
                    self._api.call("ec2", "terminate_instances", InstanceIds=[instance_id])
            self._await(instance_id, ("terminated",))

    def _launch(self, name: str, arguments: Item, predecessor: str) -> Item:
        """The token follows from the name, so a repeated command gets the same instance even before any list shows it."""
        for number in range(TOKENS):
            token = sha256(f"{self._mark.uid}/{name}/{predecessor}/{number}".encode()).hexdigest()
            for instance in self._run(arguments, token):
                if _state(instance) not in GONE:
                    return instance
        raise CloudError(f"{name}: all {TOKENS} client tokens belong to earlier instances; give the pool another name")

    def _run(self, arguments: Item, token: str) -> list[Item]:
        try:
            return [*patiently(lambda: self._api.call("ec2", "run_instances", ClientToken=token, **arguments))["Instances"]]
        except CloudError as error:
            if has_code(error, "Unsupported"):  # the zone does not have this type
                raise NoCapacity(str(error)) from None
            if "not eligible for Free Tier" in str(error):
                raise InvalidConfiguration(f"this account can't launch {arguments['InstanceType']}: {FREE_PLAN_ADVICE}") from None
            if not has_code(error, "IdempotentParameterMismatch", "IdempotentInstanceTerminated"):
                raise
        return self._describe(self._mark.filters(more={"client-token": [token]}))

    def _await(self, instance_id: str, states: Collection[str]) -> Item:
        def reached() -> Item | None:
            instances = self._describe(matching({"instance-id": [instance_id]}))
            if not instances:
                return {} if "terminated" in states else None
            if _state(instances[0]) in GONE and "terminated" not in states:
                reason = (instances[0].get("StateReason") or {}).get("Message") or "no reason given"
                raise (NoCapacity if "InsufficientInstanceCapacity" in reason else CloudError)(f"{instance_id} was terminated: {reason}")
            return instances[0] if _state(instances[0]) in states else None

        return until(reached, PATIENCE, f"{instance_id} is {' or '.join(states)}")

    def _describe(self, filters: list[Item]) -> list[Item]:
        reservations = self._api.items("ec2", "describe_instances", "Reservations", Filters=filters)
        instances = [instance for reservation in reservations for instance in reservation["Instances"]]
        self._saved_keys.update({instance["InstanceId"]: tag(instance, HOST_KEY) for instance in instances})
        return instances

    def _machine(self, instance: Item) -> Machine:
        """A server without its address counts as starting, so that the caller has it completed."""
        roles = tuple(tag(instance, ROLES).split())
        zone = instance["Placement"]["AvailabilityZone"]
        external = instance.get("PublicIpAddress") or ""
        state = STATES[_state(instance)]
        if state == MachineState.RUNNING and self._elastic and SERVER in roles and not external:
            state = MachineState.STARTING
        provider_id = f"{SCHEME}/{zone}/{instance['InstanceId']}"
        internal = instance.get("PrivateIpAddress") or ""
        name = tag(instance, RESOURCE)
        return Machine(name, tag(instance, POOL_LABEL), roles, zone, state, provider_id, internal, external, instance["InstanceType"])


def _state(instance: Item) -> str:
    return str(instance["State"]["Name"])


def _launch_order(instance: Item) -> tuple[object, str]:
    return instance["LaunchTime"], instance["InstanceId"]


def _id(machine: Machine) -> str:
    return machine.provider_id.rpartition("/")[2]
