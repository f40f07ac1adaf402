"""`storage[].parameters` of backends whose volumes are disks of a cloud. Names of class parameters are those of the vendors' drivers."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import TEXT, TEXTS, shaped
from moorings_core.ports.parameters import Capability, Declaration, Parameter
from moorings_core.ports.shapes import Either, Record
from moorings_core.ports.volume_traits import ZONE
from moorings_csi import encryption, room
from moorings_csi.needs import device_needs
from moorings_csi.parameters import CLASS, CLASS_VALUE, FS_TYPES, class_shape, device_capabilities


def disks_declaration(
    meaning: str,
    of_class: Sequence[Parameter] = (),
    of_driver: Sequence[Parameter] = (),
    *,
    luks_switch: str = "",
    in_server: bool = False,
    capabilities: Callable[[Mapping[str, Any]], Collection[Capability]] | None = None,
    size_unit: int = room.GIB,
    implementation: str = "",
) -> Declaration:
    """Return the declaration of a storage backend whose volumes are disks of a cloud. of_class: what the cloud makes disks by.

    luks_switch: the parameter that turns LUKS on; "" if `of_class` has it, or there is none.
    in_server: the controller runs in the server. That needs an entry point in `moorings.disks.node`, see `ports.disks.NodeDisks`.
    size_unit: the bytes that the cloud rounds sizes up to.
    implementation: the cloud's `DiskBackend` as "module:attribute".
    """
    types, limit = FS_TYPES, parameter_types.whole(0, 1 << 31)
    own = (
        Parameter("fsType", " or ".join(types), "file system of volumes", types[0], parameter_types.one_of(*types, "")),
        *of_class,
    )
    return Declaration(
        (
            *(replace(each, in_class=True) for each in own),
            *(encryption.declared_parameters(luks_switch) if luks_switch else ()),
            *CLASS,
            Parameter(
                "class",
                "mapping",
                "all parameters of the StorageClass, in place of those above",
                "",
                parameter_types.mapping,
                shape=class_shape("encrypted", "luks", "allowAutoIOPSPerGBIncrease"),
            ),
            Parameter(
                "attachLimit",
                "whole number",
                "the maximum number of volumes per node",
                "the limit of the machine",
                limit,
                shared=True,
                live=True,
            ),
            *(replace(each, shared=True) for each in of_driver),
        ),
        meaning,
        csi_driver={
            "attachRequired": True,
            "storageCapacity": False,
            "volumeLifecycleModes": ["Persistent"],
            "preventPodSchedulingIfMissing": True,  # nodes of other sites never have it
        },
        takes_driver_name=True,
        controller_in_server=in_server,
        capabilities=capabilities,
        volume_traits=partial(room.on_device, topology=ZONE, unit=size_unit),
        needs=device_needs(types, luks_switch),
        real_root_for="block devices",
        implementation=implementation,
    )


def _texts(**meanings: str) -> Sequence[Parameter]:
    return [Parameter(name.replace("_", "-"), "text", meaning, "", parameter_types.text) for name, meaning in meanings.items()]


@shaped(CLASS_VALUE)
def _labels(value: Any) -> str:
    return "" if value is None or isinstance(value, Mapping | str) else f"expected a mapping such as {{team: shop}}, got {value!r}"


def _gce_capabilities(parameters: Mapping[str, Any]) -> set[Capability]:
    """Encryption counts if the key is the user's own: LUKS, or a key in Cloud KMS."""
    found = device_capabilities(parameters)
    if any(source.get("disk-encryption-kms-key") for source in (parameters, parameters.get("class") or {})):
        found.add(Capability.ENCRYPTION)
    return found


ENDPOINT = Parameter(
    "endpoint", "URL", "the cloud's API, for private endpoints", "as in `cloud`, or the public endpoint", parameter_types.text, live=True
)
GCE = disks_declaration(
    "a volume is a persistent disk or hyperdisk of Compute Engine",
    (
        *_texts(
            type="type of disk, such as pd-balanced, pd-ssd or hyperdisk-balanced",
            replication_type="none, or regional-pd for a disk in two zones",
            disk_encryption_kms_key="key that disks are encrypted with: projects/P/locations/L/keyRings/R/cryptoKeys/K",
            provisioned_iops_on_create="IOPS of a hyperdisk",
            provisioned_throughput_on_create="throughput of a hyperdisk, such as 250Mi",
            storage_pools="storage pools of hyperdisks",
            enable_confidential_storage="true for confidential hyperdisks",
        ),
        Parameter("labels", "mapping", "labels of disks", "", _labels),
    ),
    (
        Parameter("project", "text", "project of the machines", "as in `cloud`", parameter_types.text),
        Parameter("region", "text", "region of the machines", "as in `cloud`", parameter_types.text),
        Parameter(
            "credentialsFile",
            parameter_types.PATH,
            "credentials of a service account",
            "application default credentials",
            parameter_types.text,
            live=True,
        ),
        ENDPOINT,
    ),
    luks_switch=encryption.ENCRYPTED,
    in_server=True,
    capabilities=_gce_capabilities,
    implementation="moorings_csi.disks.backend:gce",
)
AWS = disks_declaration(
    "a volume is an EBS volume",
    (
        *_texts(
            type="type of volume, such as gp3, io2 or st1",
            iops="IOPS of a volume",
            iopsPerGB="IOPS for each GiB",
            throughput="MiB/s of a gp3 volume",
            kmsKeyId="key that volumes are encrypted with",
        ),
        Parameter(
            "tagSpecification_1",
            "KEY=VALUE",
            "a tag for volumes; for more tags, write all parameters of the class in `class`",
            "",
            parameter_types.text,
        ),
        Parameter("encrypted", parameter_types.TRUE_OR_FALSE, "volumes are encrypted", "the account's default", parameter_types.word_flag),
        Parameter(
            "allowAutoIOPSPerGBIncrease",
            parameter_types.TRUE_OR_FALSE,
            "raise IOPS to the minimum if too few are requested",
            "",
            parameter_types.word_flag,
        ),
    ),
    (
        Parameter("region", "text", "region of the machines", "as in `cloud`", parameter_types.text),
        ENDPOINT,
    ),
    luks_switch="luks",
    in_server=True,
    capabilities=partial(device_capabilities, encrypted_by=("luks", "encrypted")),
    implementation="moorings_csi.disks.backend:aws",
)
LIBVIRT = disks_declaration(
    "a volume is a qcow2 file in a storage pool of the hypervisor",
    (*_texts(pool="storage pool of the volumes; if unset, the pool `default`"),),
    (
        Parameter(
            "hypervisors",
            "list of URIs, or {name: URI}",
            "libvirt daemons",
            "as in `cloud`, or the local hypervisor",
            shape=Either((TEXTS, Record(others=TEXT))),
        ),
    ),
    luks_switch=encryption.ENCRYPTED,
    in_server=True,
    capabilities=device_capabilities,
    size_unit=room.MIB,
    implementation="moorings_csi.disks.backend:libvirt",
)
