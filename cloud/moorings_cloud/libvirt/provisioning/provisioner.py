"""The provisioning port on libvirt."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from moorings_cloud import cloud_init
from moorings_cloud.disks.waiting import until
from moorings_cloud.engine.errors import InvalidConfiguration, ResourceInUse, ResourceNotFound
from moorings_cloud.libvirt import seed
from moorings_cloud.libvirt.connection import Hypervisor
from moorings_cloud.libvirt.disks import LibvirtDisks
from moorings_cloud.libvirt.domains import Domain, Owner, parse_domain
from moorings_cloud.libvirt.machine_definition import REPORT_SERIAL
from moorings_cloud.libvirt.machines import SHUTDOWN_SECONDS, LibvirtMachines, NewMachine
from moorings_cloud.libvirt.provider import NAME, LibvirtProvider
from moorings_cloud.metal.pools import parse_pools
from moorings_core.base.values import quantity
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import CloudResource, ClusterSettings, Machine, MachineState, Provisioner, ProvisioningContext

from . import marker
from .blueprint import TYPE, Blueprint
from .network import OwnNetwork

ADDRESS_SECONDS = 600.0
"""How long a guest on an existing network may take until it has an address"""


class LibvirtProvisioner(Provisioner):
    """One cluster on its hypervisors. See `ports.provisioning.Provisioner`. patience: seconds that a guest gets to shut down."""

    keeps_keys = True

    def __init__(self, context: ProvisioningContext, patience: float = SHUTDOWN_SECONDS) -> None:
        self._context = context
        self._blueprint = Blueprint(context.config)
        self._hypervisors = self._blueprint.hypervisors()
        self._pool = self._blueprint.storage_pool
        self._marker = marker.marker_name(context.config.name, context.uid)
        self._networks = {host.name: OwnNetwork(host, self._blueprint.network_name, context.uid) for host in self._hypervisors}
        self._machines = LibvirtMachines(self._hypervisors, context.uid, self._pool, {}, patience=patience)
        self._provider = LibvirtProvider(self._hypervisors, parse_pools(context.config.cloud.parameters))
        self._disks = LibvirtDisks(self._hypervisors, context.uid, self._pool)

    def plan(self) -> Sequence[CloudResource]:
        """Check the file against the hypervisors, and return the network if it would be created."""
        self.settings()
        for pool in self._context.config.machines.pools:
            for zone in pool.zones or self.default_zones():
                self._check(self._hypervisors.of(zone), pool)
        if not self._blueprint.has_own_network:
            return []
        self._blueprint.check_own_network(self._zones())
        (zone,) = self._zones()
        self._networks[zone].check(self._blueprint.network_range)
        planned = CloudResource("network", self._blueprint.network_name, f"{self._blueprint.network_range}, {zone}")
        return [] if self._networks[zone].exists() else [planned]

    def ensure_infrastructure(self) -> ClusterSettings:
        """Create the marker and the network."""
        self.plan()
        for zone in self._zones():
            marker.put(self._hypervisors.of(zone), self._pool, self._marker)
            if self._blueprint.has_own_network:
                self._networks[zone].ensure(self._blueprint.network_range)
        return self.settings()

    def settings(self) -> ClusterSettings:
        """Return the section `cloud` of the running cluster."""
        return self._blueprint.settings()

    def default_zones(self) -> Sequence[str]:
        """Return all hypervisors, or the first one if the cluster has its own network."""
        return self._hypervisors.names[: 1 if self._blueprint.has_own_network else None]

    def machines(self) -> Sequence[Machine]:
        """Return the machines of pools. Those of `moorings node add --cloud` are none of them."""
        return [
            self._machine(host, domain, active=active) for host, domain, active in self._domains() if domain.owner and domain.owner.pool
        ]

    def deviations(self, pool: PoolConfig) -> Mapping[str, Sequence[str]]:
        """Return the machines of a pool that have another type than the one that it names."""
        size = TYPE.fullmatch(pool.type)
        if size is None:
            return {}
        wanted = (int(size[1]), quantity.to_int(size[2]))
        members = [domain for _, domain, _ in self._domains() if domain.owner and domain.owner.pool == pool.name]
        return {domain.name: [f"the type {domain.type}"] for domain in members if (domain.cpus, domain.memory) != wanted}

    def create_machine(self, name: str, pool: PoolConfig, zone: str) -> Machine:
        """Return a running machine."""
        context = self._context
        settings = self._blueprint.machine_settings(pool)
        mac = ""
        if self._blueprint.has_own_network:
            self._networks[zone].reserve(name, self._blueprint.network_range)
            mac = self._networks[zone].mac(name)
        own = cloud_init.cloud_config(name, context.ssh_user, context.public_key, f"/dev/disk/by-id/virtio-{REPORT_SERIAL}")
        content = seed.image_of(name, f"{context.uid}-{name}", seed.merged(settings.get("cloudConfig") or {}, own))
        owner = Owner(context.uid, True, pool.name, pool.roles)
        LibvirtMachines(self._hypervisors, context.uid, self._pool, settings).ensure(NewMachine(name, zone, content, owner, mac=mac))

        def running() -> Machine | None:
            return next((machine for machine in self.machines() if machine.name == name and machine.state == MachineState.RUNNING), None)

        return until(running, ADDRESS_SECONDS, f"{name} has an address that its guest agent, a lease or the hypervisor's ARP table shows")

    def host_keys(self, machine: Machine) -> Sequence[str]:
        """Return the keys that the guest has written to its report disk."""
        return cloud_init.host_keys(self._machines.report(machine.name, machine.zone).decode(errors="replace"))

    def authorize_key(self, machine: Machine, public_key: str) -> None:
        """Add a key, if the guest runs qemu-guest-agent."""
        self._machines.authorize_key(machine.name, self._context.ssh_user, public_key)

    def can_resize(self, machine: Machine, pool: PoolConfig) -> bool:
        """Whether it has another type than its pool."""
        return machine.name in self.deviations(pool)

    def resize_machine(self, machine: Machine, pool: PoolConfig) -> None:
        """Shut it down, and give it the pool's CPUs and memory."""
        settings = self._blueprint.machine_settings(pool)
        self._machines.resize(machine.name, settings["cpus"], quantity.to_int(settings["memory"]))

    def delete_machine(self, machine: Machine) -> None:
        """Shut a machine down, and delete it with its volumes and its reserved address."""
        self._machines.remove(machine.name)
        self._networks[machine.zone].release(machine.name)

    def destroy(self, *, delete_disks: bool) -> None:
        """Delete the nodes that were added by hand, the volumes of half-made machines, the network, and the marker unless disks stay."""
        if machines := self.machines():
            raise ResourceInUse(f"the cluster still has the machine {machines[0].name}: repeat this command")
        for _, domain, _ in self._domains():
            self._machines.remove(domain.name)
        self._machines.delete_unused_volumes()
        if delete_disks:
            for resource in self._data():
                (self._disks.delete if resource.kind == "disk" else self._disks.delete_snapshot)(resource.name)
        for network in self._networks.values():
            network.delete()
        if not self._data():
            for host in self._hypervisors:
                marker.remove(host, self._pool, self._marker)

    def resources(self) -> Sequence[CloudResource]:
        """Return the network, nodes that were added by hand, disks and snapshots."""
        networks = [CloudResource("network", network.name, zone) for zone, network in self._networks.items() if network.exists()]
        added = [(host, domain) for host, domain, _ in self._domains() if domain.owner and not domain.owner.pool]
        return [*networks, *(CloudResource("added node", domain.name, host) for host, domain in added), *self._data()]

    def _zones(self) -> set[str]:
        return {zone for pool in self._context.config.machines.pools for zone in pool.zones or self.default_zones()}

    def _check(self, host: Hypervisor, pool: PoolConfig) -> None:
        settings = self._blueprint.machine_settings(pool)
        image = str(settings["image"])
        network = "" if self._blueprint.has_own_network else str(settings.get("network") or "")

        def look_up(connection: Any) -> None:
            if image.startswith("/"):
                connection.storageVolLookupByPath(image)
            else:
                connection.storagePoolLookupByName(self._pool).storageVolLookupByName(image)
            if settings.get("template"):
                connection.lookupByName(settings["template"])
            if network and ":" not in network:
                connection.networkLookupByName(network)

        try:
            host.call(look_up)
        except ResourceNotFound as error:
            raise InvalidConfiguration(f"pool {pool.name}: {error}. After copying an image there, run `virsh pool-refresh`") from None

    def _domains(self) -> list[tuple[str, Domain, bool]]:
        """Return the cluster's domains with their hypervisor, and whether they run."""
        domains = []
        for host in self._hypervisors:
            for handle in host.call(lambda connection: connection.listAllDomains()):
                with suppress(ResourceNotFound):  # another thread has deleted it
                    domain, active = host.call(partial(_describe, handle))
                    if domain.owner and domain.owner.cluster == self._context.uid:
                        domains.append((host.name, domain, active))
        return domains

    def _machine(self, host: str, domain: Domain, *, active: bool) -> Machine:
        assert domain.owner is not None
        provider_id = f"{NAME}://{host}/{domain.uuid}"
        address = self._networks[host].addresses().get(domain.name, "")
        if active and not address:
            instances = self._provider.instances_of([provider_id], ())
            address = next((address for instance in instances for _, address in instance.addresses), "")
        state = MachineState.STOPPED if not active else MachineState.RUNNING if address else MachineState.STARTING
        return Machine(domain.name, domain.owner.pool, domain.owner.roles, host, state, provider_id, address, type=domain.type)

    def _data(self) -> list[CloudResource]:
        snapshots = self._disks.snapshots("", 0)
        disks = [CloudResource("disk", disk.id, f"{disk.size >> 20} MiB") for disk in self._disks.list("", 0).items]
        return [*(CloudResource("snapshot", snapshot.id) for snapshot in snapshots.items), *disks]


def _describe(handle: Any, connection: Any) -> tuple[Domain, bool]:
    return parse_domain(handle.XMLDesc()), bool(handle.isActive())
