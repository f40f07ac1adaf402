"""The machines of a cluster. They are no resource type of the engine, which replaces what differs: a machine has to be drained first.

Each step reads the instance first, so an operation that a killed process has begun is simply waited for.
"""

import uuid
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from moorings_cloud.engine.errors import ForeignResource, InvalidConfiguration, NoCapacity, ResourceExists, ResourceInUse, ResourceNotFound
from moorings_cloud.engine.executor import own
from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.provider import ResourceType
from moorings_cloud.gce.api import PATIENCE, Api, Request
from moorings_cloud.gce.instances import FIELDS
from moorings_cloud.gce.paths import Json, last, mark_of
from moorings_core.ports.machines import SERVER, PoolConfig
from moorings_core.ports.provisioning import Machine, ProvisioningContext, ZoneExhausted

from .blueprint import Blueprint
from .instance_body import DEFAULT_TYPE, Placement, deviations, instance_body, is_interchangeable, to_machine, with_key
from .network import server_addresses
from .project import poll, unless_busy

LISTED = f"{FIELDS},description,labels,serviceAccounts,networkInterfaces/subnetwork"
COMPARED = f"{LISTED},metadata,scheduling,disks(boot,diskSizeGb)"


class Machines:
    """addresses: the type of reserved addresses; subnetwork: returns the path of the machines' subnetwork."""

    def __init__(
        self, api: Api, blueprint: Blueprint, context: ProvisioningContext, addresses: ResourceType, subnetwork: Callable[[], str]
    ) -> None:
        self._api = api
        self._blueprint = blueprint
        self._context = context
        self._addresses = addresses
        self._subnetwork = subnetwork
        self.unreachable_zones: Sequence[str] = ()
        """Those of the region that the last list has left out"""

    def instances(self, names: str = "") -> Sequence[Json]:
        """Return the instances in all zones whose names match an expression, by default the cluster's, regardless of their owner."""
        listing = self._api.machines(LISTED, filter=f'name eq "{names or self._blueprint.names}"')
        self.unreachable_zones = listing.zones_in(self._blueprint.settings.region)
        return listing.items

    def own_instances(self) -> Sequence[Json]:
        """Return those of the cluster."""
        return [instance for instance in self.instances() if self._is_ours(instance)]

    def described(self) -> Sequence[Json]:
        """Return those of the cluster with all that a pool decides."""
        return list(filter(self._is_ours, self._api.machines(COMPARED, filter=f'name eq "{self._blueprint.names}"').items))

    def deviations(self, pool: PoolConfig) -> dict[str, list[str]]:
        """Return how each machine of a pool differs from it."""
        instances = self.described()
        return {instance["name"]: list(deviations(instance, pool)) for instance in instances if to_machine(instance).pool == pool.name}

    def create(self, name: str, pool: PoolConfig, zone: str) -> Machine:
        """Return a machine once it runs. Raises ZoneExhausted, CloudError."""
        return poll(lambda: self._advance(name, pool, zone), PATIENCE, f"machine {name} runs")

    def _advance(self, name: str, pool: PoolConfig, zone: str) -> Machine | None:
        """Take the next step towards a running machine, and return the machine if it runs."""
        instance = self._own(name)
        with unless_busy():
            if instance is None:
                self._insert(name, pool, zone)
            elif instance["status"] == "TERMINATED":
                self._start(name, last(instance["zone"]))
            elif instance["status"] == "SUSPENDED":
                self._write("resume", zone=last(instance["zone"]), instance=name)
            else:
                return to_machine(instance) if instance["status"] == "RUNNING" else None
        instance = self._own(name)
        return to_machine(instance) if instance and instance["status"] == "RUNNING" else None

    def _insert(self, name: str, pool: PoolConfig, zone: str) -> None:
        machine_type = self._api.get("machine_types", zone=zone, machine_type=pool.type or DEFAULT_TYPE)
        if machine_type is None:
            raise ZoneExhausted(f"{zone} has no machines of type {pool.type or DEFAULT_TYPE}")
        placement = Placement(zone, self._subnetwork(), machine_type)
        instance_body(self._blueprint, self._context, name, pool, placement)  # refuses a bad key before an address is reserved
        if SERVER in pool.roles:
            internal, external = server_addresses(name, placement.subnetwork)
            if not self._blueprint.external_addresses:
                self._release(external)  # an attempt with external addresses may have reserved it
            external_address = self._reserve(external) if self._blueprint.external_addresses else ""
            placement = placement._replace(internal_address=self._reserve(internal), external_address=external_address)
        try:
            self._write("insert", zone=zone, instance_resource=instance_body(self._blueprint, self._context, name, pool, placement))
        except NoCapacity as error:
            raise ZoneExhausted(str(error)) from error
        except ResourceExists:
            if self._own(name) is None:  # a disk has the name of its boot disk
                raise
        except (InvalidConfiguration, ResourceNotFound) as error:
            if self._blueprint.service_account or "'serviceAccount' was not found" not in str(error):
                raise

    def _start(self, name: str, zone: str) -> None:
        try:
            self._write("start", zone=zone, instance=name)
        except NoCapacity as error:  # not ZoneExhausted, which promises that nothing is left in the zone
            raise NoCapacity(f"machine {name} is stopped and can't be started now: {error}") from error

    def _reserve(self, resource: Resource) -> str:
        observed = self._addresses.find(resource.name)
        if observed is None:
            with suppress(ResourceExists):
                self._addresses.create(resource, str(uuid.uuid4()))
            observed = self._addresses.find(resource.name)
        if observed is None or not observed.spec["address"]:
            raise ResourceInUse(f"{resource.key} is not ready")
        return str(own(resource, observed).spec["address"])

    def host_keys(self, machine: Machine) -> Sequence[str]:
        """Return the keys that the guest agent has published in the first boot."""
        fields = {"zone": machine.zone, "instance": machine.name, "query_path": "hostkeys/"}
        attributes = self._api.get("instances", "get_guest_attributes", **fields) or {}
        return [f"{item['key']} {item['value']}" for item in attributes.get("queryValue", {}).get("items", ())]

    def authorize_key(self, machine: Machine, public_key: str) -> None:
        """Add a key to the metadata, which the guest agent watches. The fingerprint protects a concurrent change. Raises CloudError."""
        metadata = self._read(machine)["metadata"]
        wanted = with_key(metadata, self._context.ssh_user, public_key)
        if wanted != metadata:
            self._write("set_metadata", zone=machine.zone, instance=machine.name, metadata_resource=wanted)

    def can_resize(self, machine: Machine, pool: PoolConfig) -> bool:
        """Whether another type is all that a machine lacks, and it can have that."""
        instance = self._read(machine)
        names = (last(instance["machineType"]), pool.type or DEFAULT_TYPE)
        if names[0] == names[1] or any(deviations(instance, replace(pool, type=names[0]))):
            return False
        present, wanted = (self._api.get("machine_types", zone=machine.zone, machine_type=name) for name in names)
        return present is not None and wanted is not None and is_interchangeable(present, wanted)

    def resize(self, machine: Machine, pool: PoolConfig) -> None:
        """Stop a machine, and set its type. Raises CloudError."""
        poll(lambda: self._is_resized(machine, pool.type or DEFAULT_TYPE) or None, PATIENCE, f"machine {machine.name} is resized")

    def _is_resized(self, machine: Machine, machine_type: str) -> bool:
        instance = self._read(machine)
        with unless_busy():
            if instance["status"] in ("RUNNING", "SUSPENDED"):
                self._write("stop", zone=machine.zone, instance=machine.name)
            elif instance["status"] == "TERMINATED":
                request = {"machineType": f"zones/{machine.zone}/machineTypes/{machine_type}"}
                self._write(
                    "set_machine_type", zone=machine.zone, instance=machine.name, instances_set_machine_type_request_resource=request
                )
                return True
        return False

    def _read(self, machine: Machine) -> Json:
        instance = self._api.get("instances", zone=machine.zone, instance=machine.name)
        if instance is None:
            raise ResourceNotFound(f"machine {machine.name} has just been deleted: repeat this command")
        self._require_ours(instance)
        return instance

    def delete(self, machine: Machine) -> None:
        """Delete a machine, then the addresses that were reserved for it. Raises CloudError."""
        poll(lambda: self._is_deleted(machine) or None, PATIENCE, f"machine {machine.name} is deleted")
        for resource in server_addresses(machine.name, "") if SERVER in machine.roles else ():
            self._release(resource)

    def _release(self, address: Resource) -> None:
        if (observed := self._addresses.find(address.name)) and observed.owned:
            with unless_busy(), suppress(ResourceNotFound):  # an earlier process is deleting it
                self._addresses.delete(observed, str(uuid.uuid4()))

    def _is_deleted(self, machine: Machine) -> bool:
        instance = self._api.get("instances", zone=machine.zone, instance=machine.name)
        if instance is None:
            return True
        self._require_ours(instance)
        with unless_busy(), suppress(ResourceNotFound):
            self._write("delete", zone=machine.zone, instance=machine.name)
            return True
        return False

    def _own(self, name: str) -> Json | None:
        """Return the cluster's instance of a name. Nodes are matched by name, so a foreign one in any zone is refused."""
        instances = self.instances(name)
        for instance in instances:
            self._require_ours(instance)
        return instances[0] if instances else None

    def _is_ours(self, instance: Json) -> bool:
        return mark_of(instance).cluster == self._blueprint.owner

    def _require_ours(self, instance: Json) -> None:
        if not self._is_ours(instance):
            where = f"instance {instance['name']} in {last(instance['zone'])}"
            raise ForeignResource(f"{where} was not created by this cluster: it is left as it is; delete it, or rename the pool")

    def _write(self, method: str, **fields: object) -> None:
        self._api.write("instances", method, Request(str(uuid.uuid4())), **fields)
