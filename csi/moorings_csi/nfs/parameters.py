"""`storage[].parameters` of the backend `nfs`."""

import ipaddress
import re
from functools import partial
from typing import Any

from moorings_core.base.values.lenient import accepts
from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import TEXT, shaped
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Capability, Declaration, Parameter
from moorings_core.ports.volume_traits import VolumeTraits
from moorings_csi.parameters import CLASS, class_capabilities, class_parameter

MAX_PATH = 1024
CLIENT = Need("nfs", ["mount.nfs"], ["nfs-common"], kernel_module="nfs")


@shaped(TEXT)
def check_server(value: Any) -> str:
    """Take a host name or an address."""
    if not accepts(ipaddress.ip_address, str(value)) and not re.fullmatch(r"[A-Za-z0-9_][-A-Za-z0-9_.]{0,252}", str(value)):
        return f"expected a host name or an address without port or path, got {value!r}"
    return ""


@shaped(TEXT)
def check_path(value: Any) -> str:
    """Take an absolute path."""
    is_valid = isinstance(value, str) and value.startswith("/") and value.isprintable() and ".." not in value.split("/")
    return "" if is_valid and len(value) <= MAX_PATH else f"expected an absolute path such as /srv/volumes, got {str(value)[:100]!r}"


NFS = Declaration(
    (
        Parameter("server", "text", "host name or address of the NFS server", "", check_server, required=True, in_class=True),
        Parameter("path", parameter_types.PATH, "exported directory that holds the volumes", "", check_path, required=True, in_class=True),
        Parameter(
            "mountOptions",
            "list",
            "options of all mounts, such as [nfsvers=4.1, port=2050]",
            "",
            parameter_types.texts,
            shared=True,
            live=True,
        ),
        *CLASS,
        class_parameter("server", "path"),
    ),
    "a volume is a directory on an NFS export, whose size is not enforced",
    needs=[CLIENT],
    capabilities=partial(class_capabilities, offered=(Capability.SHARED_VOLUMES,)),
    volume_traits=lambda _parameters: VolumeTraits("", is_open=True),
    # A volume's root has mode 777, and root_squash would refuse the chown for fsGroup.
    csi_driver={"attachRequired": False, "storageCapacity": False, "volumeLifecycleModes": ["Persistent"], "fsGroupPolicy": "None"},
    real_root_for="mounts of network file systems",
    implementation="moorings_csi.nfs.backend",
)
