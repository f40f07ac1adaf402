"""Machines for nodes: made from an image, or those of their name that are there already; and their end.

What is made is found again by its name, so that every call can be repeated. Volumes have the cluster's mark in it, domains in <metadata>.
"""

from __future__ import annotations

import time
import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from moorings_cloud.engine.errors import ForeignResource, InvalidConfiguration, ResourceInUse, ResourceNotFound
from moorings_core.base.values.quantity import to_int
from moorings_core.ports.cloud import MachineRequest

from .connection import Hypervisor, Hypervisors, unless_deleted
from .disk_copies import volume_xml
from .disk_names import encode, owner_of
from .domains import GIB, OWNER, Domain, Owner, free_target, parse_domain
from .machine_definition import Definition, default_template, define, owner_element, resized, seed_disk
from .seed import AGENT, seed

DISK = 20 * GIB
REPORT_BYTES = 1 << 16
SHUTDOWN_SECONDS = 90.0
ASK_SECONDS = 10.0
"""A guest that is still booting misses the request to shut down"""


@dataclass(frozen=True, slots=True)
class NewMachine:
    """A machine to make. seed: the image of its seed; cpus, memory (bytes): 0 takes the settings'; mac "": libvirt chooses."""

    name: str
    zone: str
    seed: bytes
    owner: Owner
    cpus: int = 0
    memory: int = 0
    mac: str = ""


@dataclass(frozen=True, slots=True)
class _Found:
    hypervisor: Hypervisor
    domain: Domain
    active: bool


class LibvirtMachines:
    """`ports.cloud.Machines` on hypervisors. cluster: its UID; pool: of disks and seeds; settings: `machines` of the cluster file."""

    def __init__(
        self, libvirt: Hypervisors, cluster: str, pool: str, settings: Mapping[str, Any], *, patience: float = SHUTDOWN_SECONDS
    ) -> None:
        self._libvirt, self._cluster, self._pool, self._settings, self._patience = libvirt, cluster, pool, settings, patience

    def add(self, request: MachineRequest) -> str:
        """Start a machine as a node. Raises CloudError."""
        found = self._find(request.name)
        if found is None:
            owner = Owner(self._cluster, True)
            return self._make(NewMachine(request.name, request.zone, self._seed(request), owner, request.cpus, request.memory))
        marked = found.domain.owner
        if marked is not None and marked.cluster != self._cluster:
            raise ForeignResource(f"machine {request.name} on {found.hypervisor.name} is a node of another cluster ({marked.cluster})")
        if not found.active:
            found.hypervisor.call(lambda connection: self._start(connection, request, found.domain), repeat=False)
        elif marked is None:
            raise ResourceInUse(
                f"machine {request.name} on {found.hypervisor.name} is running: shut it down first, because it joins the cluster at boot"
            )
        return f"libvirt://{found.hypervisor.name}/{found.domain.uuid}"

    def ensure(self, request: NewMachine) -> None:
        """Make a machine of a pool, or start it. Unlike `add`, this takes over no other machine. Raises CloudError."""

        def start(connection: Any) -> None:
            domain = connection.lookupByName(request.name)
            domain.setAutostart(1)
            if not domain.isActive():
                domain.create()

        found = self._find(request.name)
        if found is None:
            self._make(request)
        elif found.domain.owner is None or (found.domain.owner.cluster, found.domain.owner.pool) != (self._cluster, request.owner.pool):
            raise ForeignResource(
                f"machine {request.name} on {found.hypervisor.name} does not belong to this cluster's pool: rename or delete it"
            )
        else:
            found.hypervisor.call(start)

    def resize(self, name: str, cpus: int, memory: int) -> None:
        """Shut a machine down, and define it with other CPUs and memory (bytes). Raises CloudError."""
        import libvirt

        def redefine(connection: Any) -> None:
            flags = libvirt.VIR_DOMAIN_XML_INACTIVE | libvirt.VIR_DOMAIN_XML_SECURE
            connection.defineXML(resized(connection.lookupByUUIDString(found.domain.uuid).XMLDesc(flags), cpus, memory))

        found = self._own(name)
        self._shut_down(found)
        found.hypervisor.call(redefine)

    def authorize_key(self, name: str, user: str, public_key: str) -> None:
        """Add an SSH key through QEMU's guest agent. Raises CloudError. Source: virDomainAuthorizedSSHKeysSet."""
        import libvirt

        def append(connection: Any) -> None:
            domain = connection.lookupByUUIDString(found.domain.uuid)
            domain.authorizedSSHKeysSet(user, [public_key], libvirt.VIR_DOMAIN_AUTHORIZED_SSH_KEYS_SET_APPEND)

        found = self._own(name)
        found.hypervisor.call(append)

    def _own(self, name: str) -> _Found:
        found = self._find(name)
        if found is None or found.domain.owner is None or found.domain.owner.cluster != self._cluster:
            raise ResourceNotFound(f"the cluster has no machine {name}: repeat this command")
        return found

    def report(self, name: str, zone: str) -> bytes:
        """Return the content of the disk that a machine of a pool writes to. Raises CloudError."""

        def work(connection: Any) -> bytes:
            stream = connection.newStream()
            volume = connection.storagePoolLookupByName(self._pool).storageVolLookupByName(self._volume(name, "report"))
            volume.download(stream, 0, REPORT_BYTES)
            content = b"".join(iter(lambda: stream.recv(REPORT_BYTES), b""))
            stream.finish()
            return content

        return self._libvirt.of(zone).call(work)

    def delete_unused_volumes(self) -> None:
        """Delete the volumes of the cluster's machines, all of which must be gone. Raises CloudError."""

        def work(connection: Any) -> None:
            for file in connection.storagePoolLookupByName(self._pool).listVolumes():
                if file.startswith(self._volume("", "").rstrip(".")):
                    self._delete_volume(connection, file, "")

        for hypervisor in self._libvirt:
            hypervisor.call(work)

    def _make(self, request: NewMachine) -> str:
        hypervisor = self._libvirt.of(request.zone or self._libvirt.names[0])
        image = str(self._settings.get("image") or "")
        if not image:
            raise InvalidConfiguration(
                f"there is no machine {request.name}, and it can't be created: cloud.parameters.machines.image names no volume"
            )

        def work(connection: Any) -> str:
            disk = self._make_disk(connection, request.name, image)
            memory = request.memory or to_int(str(self._settings.get("memory") or 0))
            wanted = Definition(
                request.name,
                self._cluster,
                disk,
                self._upload(connection, request.name, "seed", request.seed),
                request.cpus or int(self._settings.get("cpus") or 0),
                memory,
                str(self._settings.get("network") or ""),
                self._upload(connection, request.name, "report", bytes(REPORT_BYTES)) if request.owner.pool else "",
                request.mac,
                request.owner.pool,
                request.owner.roles,
            )
            domain = connection.defineXML(define(wanted, self._template(connection)))
            domain.setAutostart(1)
            domain.create()
            return f"libvirt://{hypervisor.name}/{domain.UUIDString()}"

        return hypervisor.call(work, repeat=False)

    def _template(self, connection: Any) -> str:
        if name := self._settings.get("template"):
            import libvirt

            return str(connection.lookupByName(str(name)).XMLDesc(libvirt.VIR_DOMAIN_XML_INACTIVE))
        return default_template(kvm="<domain type='kvm'" in connection.getCapabilities())

    def _make_disk(self, connection: Any, name: str, image: str) -> str:
        """Make a machine's disk, which has the image as its backing file, and return its path."""
        pool = connection.storagePoolLookupByName(self._pool)
        original = connection.storageVolLookupByPath(image) if image.startswith("/") else pool.storageVolLookupByName(image)
        kind = "qcow2" if "<format type='qcow2'/>" in original.XMLDesc() else "raw"
        backing = f"<backingStore><path>{original.path()}</path><format type='{kind}'/></backingStore></volume>"
        size = max(to_int(str(self._settings.get("disk") or DISK)), original.info()[1])
        file = self._volume(name, "disk")
        self._delete_volume(connection, file, name)
        return str(pool.createXML(volume_xml(file, size).replace("</volume>", backing)).path())

    def _seed(self, request: MachineRequest) -> bytes:
        return seed(request, str(uuid.uuid4()), str(self._settings.get("agent") or AGENT), self._settings.get("cloudConfig") or {})

    def _upload(self, connection: Any, name: str, kind: str, content: bytes) -> str:
        """Create a machine's volume from scratch, and return its path."""
        file = self._volume(name, kind)
        self._delete_volume(connection, file, name)
        volume = connection.storagePoolLookupByName(self._pool).createXML(volume_xml(file, len(content), "raw"))
        stream = connection.newStream()
        volume.upload(stream, 0, len(content))
        stream.sendAll(_send, [content])
        stream.finish()
        return str(volume.path())

    def _start(self, connection: Any, request: MachineRequest, found: Domain) -> None:
        """Start a machine that is there, with a new seed."""
        import libvirt

        domain, path = connection.lookupByUUIDString(found.uuid), self._upload(connection, request.name, "seed", self._seed(request))
        if not any(each.source == path for each in found.disks):
            domain.attachDeviceFlags(seed_disk(path, free_target([each.target for each in found.disks])), libvirt.VIR_DOMAIN_AFFECT_CONFIG)
        if found.owner is None:
            _mark(domain, owner_element(self._cluster, made=False))
        domain.create()

    def find(self, name: str) -> str:
        """Return the providerID of a node's machine, "" without one that is this cluster's. Raises CloudError."""
        found = self._find(name)
        ours = found is not None and found.domain.owner is not None and found.domain.owner.cluster == self._cluster
        return f"libvirt://{found.hypervisor.name}/{found.domain.uuid}" if found is not None and ours else ""

    def remove(self, name: str) -> None:
        """Shut a machine down and remove what `add` has made. Raises CloudError."""
        found = self._find(name)
        if found is not None and (found.domain.owner is None or found.domain.owner.cluster != self._cluster):
            raise ForeignResource(f"machine {name} on {found.hypervisor.name} is not a node of this cluster, so it was not changed")
        if found is not None:
            self._shut_down(found)
            found.hypervisor.call(lambda connection: self._release(connection, name, found.domain))
        for hypervisor in self._libvirt:
            hypervisor.call(lambda connection: self._delete_volumes(connection, name))

    def _shut_down(self, found: _Found) -> None:
        """Ask a guest to shut down, now and then; cut its power once patience is at an end."""

        def ask(connection: Any) -> bool:
            domain = connection.lookupByUUIDString(found.domain.uuid)
            return bool(domain.isActive()) and domain.shutdown() == 0

        def is_active(connection: Any) -> bool:
            return bool(connection.lookupByUUIDString(found.domain.uuid).isActive())

        end = time.monotonic() + self._patience
        while found.hypervisor.call(ask):
            again = time.monotonic() + ASK_SECONDS
            while found.hypervisor.call(is_active):
                if time.monotonic() > end:
                    found.hypervisor.call(lambda connection: connection.lookupByUUIDString(found.domain.uuid).destroy())
                    return
                if time.monotonic() > again:
                    break
                time.sleep(0.2)

    def _release(self, connection: Any, name: str, found: Domain) -> None:
        """Delete a domain that was made; take from others what they were given."""
        import libvirt

        domain = connection.lookupByUUIDString(found.uuid)
        if found.owner is not None and found.owner.made:
            kept = (
                libvirt.VIR_DOMAIN_UNDEFINE_MANAGED_SAVE,
                libvirt.VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA,
                libvirt.VIR_DOMAIN_UNDEFINE_NVRAM,
            )
            domain.undefineFlags(sum(kept))
            return
        file = self._volume(name, "seed")
        for disk in parse_domain(domain.XMLDesc(libvirt.VIR_DOMAIN_XML_INACTIVE)).disks:
            if disk.source.endswith(f"/{file}"):
                domain.detachDeviceFlags(seed_disk(disk.source, disk.target), libvirt.VIR_DOMAIN_AFFECT_CONFIG)
        _mark(domain, None)

    def _find(self, name: str) -> _Found | None:
        """Return the machine of a name. Raises InvalidConfiguration where several hypervisors have one."""
        every = [found for hypervisor in self._libvirt if (found := _on(hypervisor, name))]
        if len(every) > 1:
            raise InvalidConfiguration(f"{' and '.join(each.hypervisor.name for each in every)} each have a machine {name}")
        return every[0] if every else None

    def _volume(self, name: str, kind: str) -> str:
        return f"moorings-machine_{owner_of(self._cluster)}_{encode(name)}.{kind}"

    def _delete_volumes(self, connection: Any, name: str) -> None:
        if self._pool in connection.listStoragePools():
            for kind in ("seed", "report", "disk"):
                self._delete_volume(connection, self._volume(name, kind), name)

    def _delete_volume(self, connection: Any, file: str, machine: str) -> None:
        for volume in connection.storagePoolLookupByName(self._pool).listAllVolumes():
            if volume.name() == file:
                _require_no_other_user(connection, str(volume.path()), machine)
                volume.delete()


def _require_no_other_user(connection: Any, path: str, machine: str) -> None:
    """Raise ResourceInUse if a machine of another name has a volume, as after `virsh domrename`. libvirt would delete it regardless."""
    for domain in connection.listAllDomains():
        with unless_deleted():
            if domain.name() != machine and any(disk.source == path for disk in parse_domain(domain.XMLDesc()).disks):
                raise ResourceInUse(f"{path} was not deleted: the machine {domain.name()} uses it. Detach it there first")


def _on(hypervisor: Hypervisor, name: str) -> _Found | None:
    def work(connection: Any) -> _Found:
        domain = connection.lookupByName(name)
        return _Found(hypervisor, parse_domain(domain.XMLDesc()), bool(domain.isActive()))

    try:
        return hypervisor.call(work)
    except ResourceNotFound:
        return None


def _mark(domain: Any, element: str | None) -> None:
    import libvirt

    domain.setMetadata(libvirt.VIR_DOMAIN_METADATA_ELEMENT, element, "moorings", OWNER, libvirt.VIR_DOMAIN_AFFECT_CONFIG)


def _send(stream: Any, size: int, left: list[bytes]) -> bytes:
    """Return the next part of what is uploaded, b"" at its end, as virStream.sendAll asks for it."""
    part, left[0] = left[0][:size], left[0][size:]
    return part
