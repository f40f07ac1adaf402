"""`storage[].parameters` of the backends `ceph` and `cephfs`."""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import TEXT, TEXTS, shaped
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Capability, Declaration, Parameter, SecretUse
from moorings_core.ports.shapes import Either
from moorings_core.ports.volume_traits import VolumeTraits
from moorings_csi import encryption, room
from moorings_csi.needs import device_needs
from moorings_csi.parameters import CLASS, FS_TYPES, class_capabilities, group_capabilities

POOL = "volumes"
FILESYSTEM = "cephfs"
DIRECTORY = "/volumes/moorings"
SECRETS = {"ceph": "kube-system/ceph", "cephfs": "kube-system/cephfs"}
# The keys of these Secrets, as ceph-csi names them
USER = "userID"
KEY = "userKey"

NAME = re.compile(r"\w[\w.-]{0,62}", re.ASCII)
"""Of pools, file systems and users. Ceph takes more, which its caps and command lines can't all express"""
MONITOR = re.compile(r"(?P<host>[a-z0-9][a-z0-9.-]{0,252}|\[[0-9a-f:.]{2,45}\])(:(?P<port>[1-9][0-9]{0,4}))?", re.IGNORECASE | re.ASCII)
MAX_MONITORS = 32


def monitors_of(value: Any) -> tuple[str, ...]:
    """Return the monitors of a list, or of a text with commas."""
    words = value if isinstance(value, list | tuple) else str(value or "").split(",")
    return tuple(filter(None, (str(word).strip() for word in words)))


@shaped(Either((TEXTS, TEXT)))
def check_monitors(value: Any) -> str:
    """Take a list of monitors."""
    monitors = monitors_of(value)
    if not 0 < len(monitors) <= MAX_MONITORS:
        return f"expected 1 to {MAX_MONITORS} monitors, such as [192.0.2.1, 192.0.2.2:3300]"
    for monitor in monitors:
        parts = MONITOR.fullmatch(monitor)
        if parts is None or int(parts["port"] or 0) >= 1 << 16:
            return f'expected HOST, HOST:PORT or "[IPV6]:PORT", got {monitor[:80]!r}'
    return ""


@shaped(TEXT)
def check_name(value: Any) -> str:
    """Take the name of a pool, a file system or a user."""
    return "" if NAME.fullmatch(str(value)) else f"expected up to 63 letters, digits, '.', '_' and '-', got {str(value)[:80]!r}"


@shaped(TEXT)
def _directory(value: Any) -> str:
    first, *names = str(value).rstrip("/").split("/")
    is_right = not first and 0 < len(names) <= 16 and all(map(NAME.fullmatch, names))
    return "" if is_right else f"expected an absolute path such as {DIRECTORY}, got {str(value)[:80]!r}"


def _connection(backend: str, monitors: str, calls: Sequence[str]) -> tuple[Parameter, ...]:
    client = parameter_types.one_of("auto", "kernel", "userspace")
    use = SecretUse(("provisioner", "controller-expand", "node-stage", *calls), (USER, KEY))
    return (
        Parameter("monitors", "list of HOST[:PORT]", "Ceph's monitors", monitors, check_monitors, shared=True, live=True),
        Parameter(
            "secret", "NAMESPACE/NAME", f"the Secret with {USER} and {KEY}", SECRETS[backend], parameter_types.secret_name, secret=use
        ),
        Parameter("client", "auto, kernel or userspace", "how nodes connect volumes", "auto", client, shared=True, live=True),
    )


def _of_client(client: str, need: Need) -> Need:
    return replace(need, when=lambda parameters: parameters.get("client") == client, purpose=f"the {client} client", in_image=False)


TOOLS = Need("ceph-common", ["ceph", "rados", "rbd"], ["ceph-common"], roles=("server", "node"), in_image=False)
RBD_DAEMON = Need("qemu-storage-daemon", ["qemu-storage-daemon"], ["qemu-system-common", "qemu-block-extra"], device="/dev/fuse")
FUSE_CLIENT = Need("ceph-fuse", ["ceph", "ceph-fuse"], ["ceph-common", "ceph-fuse"], device="/dev/fuse")
CEPH = Declaration(
    (
        Parameter("pool", "text", "pool of the images", POOL, check_name, in_class=True),
        Parameter("fsType", " or ".join(FS_TYPES), "file system of volumes", "ext4", parameter_types.one_of(*FS_TYPES, ""), in_class=True),
        *CLASS,
        *_connection("ceph", "in a lab, its own Ceph", ("controller-publish", "node-expand")),
        *(parameter for parameter in encryption.declared_parameters() if parameter.secret is None),
    ),
    "a volume is an RBD image of Ceph, and follows its pod when a node is lost",
    capabilities=group_capabilities,
    volume_traits=partial(room.on_device, topology=""),
    needs=[TOOLS, _of_client("kernel", Need("rbd", kernel_module="rbd")), _of_client("userspace", RBD_DAEMON), *device_needs(FS_TYPES)],
    csi_driver={"attachRequired": True, "storageCapacity": False, "volumeLifecycleModes": ["Persistent"]},
    takes_driver_name=True,
    fences=True,
    controller_in_server=True,
    real_root_for="block devices",
    implementation="moorings_csi.ceph.backend:ceph",
)
CEPHFS = Declaration(
    (
        *CLASS,
        Parameter("filesystem", "text", "name of the CephFS", FILESYSTEM, check_name, shared=True),
        Parameter("directory", "text", "the CephFS directory that holds the volumes", DIRECTORY, _directory, shared=True),
        *_connection("cephfs", "the monitors of `ceph`; in a lab, the lab's Ceph", ()),
    ),
    "a volume is a directory of CephFS with a quota, which pods on many nodes share",
    needs=[_of_client("kernel", Need("cephfs", kernel_module="ceph")), _of_client("userspace", FUSE_CLIENT)],
    capabilities=partial(class_capabilities, offered=(Capability.SHARED_VOLUMES, Capability.SNAPSHOTS)),
    volume_traits=lambda _parameters: VolumeTraits("", room=room.of_quota),
    csi_driver={"attachRequired": False, "storageCapacity": False, "volumeLifecycleModes": ["Persistent"]},
    takes_driver_name=True,
    real_root_for="mounts of network file systems",
    implementation="moorings_csi.ceph.backend:cephfs",
)
