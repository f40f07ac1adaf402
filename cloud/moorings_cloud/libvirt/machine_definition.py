"""The definition of a new machine, from a template or without. Pure. Source: libvirt.org/formatdomain.html."""

from dataclasses import dataclass
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

from .domains import AGENT, GIB, OWNER

SPARE_PORTS = 24
"""Of PCI Express: each volume that is attached while the machine runs takes one"""
OWN_PORTS = 8
"""For three disks, the interface, the random source, and libvirt's USB controller, serial controller and balloon"""
REPORT_SERIAL = "moorings-report"
CPUS = 2
MEMORY = 2 * GIB
ElementTree.register_namespace("moorings", OWNER)


@dataclass(frozen=True, slots=True)
class Definition:
    """disk, seed: paths on the hypervisor. cpus, memory (bytes), network: 0 and "" leave what the template has.

    report: the path of a small disk that the guest writes to. mac: of the interface in `network`. pool, roles: as in `Owner`.
    """

    name: str
    cluster: str
    disk: str
    seed: str
    cpus: int = 0
    memory: int = 0
    network: str = ""
    report: str = ""
    mac: str = ""
    pool: str = ""
    roles: tuple[str, ...] = ()


def define(wanted: Definition, template: str) -> str:
    """Return the XML of a machine that is like the template but for its name, addresses and disks."""
    root = ElementTree.fromstring(template)
    devices = root.find("devices")
    if devices is None:
        devices = SubElement(root, "devices")
    _forget(root, devices)
    SubElement(root, "name").text = wanted.name
    metadata = root.find("metadata")
    (SubElement(root, "metadata") if metadata is None else metadata).append(_owner(wanted))
    _set_size(root, wanted.cpus, wanted.memory)
    devices.append(_disk(wanted.disk, "vda", "qcow2"))
    devices.append(_disk(wanted.seed, "vdb", "raw", read_only=True))
    if wanted.report:
        devices.append(_disk(wanted.report, "vdc", "raw"))
        SubElement(devices[-1], "serial").text = REPORT_SERIAL
    if wanted.network:
        _drop(devices, "interface")
        devices.append(_interface(wanted.network))
        if wanted.mac:
            SubElement(devices[-1], "mac", address=wanted.mac)
    return ElementTree.tostring(root, encoding="unicode")


def resized(definition: str, cpus: int, memory: int) -> str:
    """Return a machine's XML with other CPUs and memory (bytes)."""
    root = ElementTree.fromstring(definition)
    _set_size(root, cpus, memory)
    return ElementTree.tostring(root, encoding="unicode")


def _set_size(root: Element, cpus: int, memory: int) -> None:
    if cpus:
        _replace(root, "vcpu", str(cpus))
    if memory:
        _replace(root, "memory", str(memory), unit="b")
        _drop(root, "currentMemory")


def default_template(*, kvm: bool) -> str:
    """Return the template of machines without one. kvm: the hypervisor's processor runs them itself.

    Nobody looks at its graphics card, but GRUB in some cloud images does not boot without one (archlinux/arch-boxes#67).
    """
    ports = "".join(f"<controller type='pci' model='pcie-root-port' index='{n}'/>" for n in range(1, OWN_PORTS + SPARE_PORTS + 1))
    return (
        f"<domain type='{'kvm' if kvm else 'qemu'}'><memory unit='b'>{MEMORY}</memory><vcpu>{CPUS}</vcpu>"
        "<os><type machine='q35'>hvm</type></os><features><acpi/><apic/></features>"
        f"<cpu mode='{'host-passthrough' if kvm else 'maximum'}'/><devices><controller type='pci' model='pcie-root' index='0'/>{ports}"
        f"<console type='pty'/><channel type='unix'><target type='virtio' name='{AGENT}'/></channel>"
        "<video><model type='vga'/></video><rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>"
        "<interface type='network'><source network='default'/><model type='virtio'/></interface></devices></domain>"
    )


def seed_disk(path: str, target: str) -> str:
    """Return the disk that gives a machine its seed. target: its name, as "vdb\"."""
    return ElementTree.tostring(_disk(path, target, "raw", read_only=True), encoding="unicode")


def owner_element(cluster: str, *, made: bool) -> str:
    """Return our element in the metadata of a domain, as virDomainSetMetadata takes it: without a prefix."""
    return f"<machine cluster='{cluster}' made='{'yes' if made else 'no'}'/>"


def _forget(root: Element, devices: Element) -> None:
    """Remove what is the template's own: each machine has its name, id, hardware addresses and disks."""
    for name in ("name", "uuid", "title", "description"):
        _drop(root, name)
    for metadata in root.iterfind("metadata"):
        _drop(metadata, f"{{{OWNER}}}machine")
    for system in root.iterfind("os"):
        _drop(system, "nvram")
    _drop(devices, "disk")
    for device in devices:
        for address in device.findall("address[@type='pci']"):
            device.remove(address)
        if device.tag == "interface":
            for name in ("mac", "target"):
                _drop(device, name)


def _owner(wanted: Definition) -> Element:
    membership = {"pool": wanted.pool, "roles": " ".join(wanted.roles)} if wanted.pool else {}
    return Element(f"{{{OWNER}}}machine", membership, cluster=wanted.cluster, made="yes")


def _disk(path: str, target: str, kind: str, *, read_only: bool = False) -> Element:
    disk = Element("disk", type="file", device="disk")
    SubElement(disk, "driver", name="qemu", type=kind)
    SubElement(disk, "source", file=path)
    SubElement(disk, "target", dev=target, bus="virtio")
    if read_only:
        SubElement(disk, "readonly")
    return disk


def _interface(network: str) -> Element:
    """Return an interface in a network of libvirt, or in a bridge of the hypervisor ("bridge:br0")."""
    kind, _, name = network.rpartition(":")
    kind = kind or "network"
    interface = Element("interface", type=kind)
    SubElement(interface, "source", {kind: name})
    SubElement(interface, "model", type="virtio")
    return interface


def _replace(parent: Element, tag: str, text: str, **attributes: str) -> None:
    _drop(parent, tag)
    SubElement(parent, tag, attributes).text = text


def _drop(parent: Element, tag: str) -> None:
    for each in parent.findall(tag):
        parent.remove(each)
