"""A machine of a pool as the API's Instance, and back. Pure.

Sources: the schema Instance; "Add SSH keys to VMs", "Store host keys by enabling guest attributes" and "Spot VMs" in Compute Engine's docs;
"Configure the guest agent" for how it is restarted; "Live migration process" for the types that can't be migrated.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from moorings_cloud.disks.sizes import to_gib
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.gce.api import SCOPES
from moorings_cloud.gce.disk_types import boot_disk_type
from moorings_cloud.gce.instances import instance_of
from moorings_cloud.gce.paths import Json, Mark, last, url_of
from moorings_cloud.gce.storage_api import OBJECTS_SCOPE
from moorings_core.ports.machines import SERVER, PoolConfig
from moorings_core.ports.provisioning import Machine, MachineState, ProvisioningContext

from .blueprint import Blueprint

STACK = "machines"
DEFAULT_TYPE = "e2-standard-2"
DEFAULT_IMAGE = "projects/debian-cloud/global/images/family/debian-12"
METAL_IMAGE = "projects/debian-cloud/global/images/family/debian-13"
"""Bare metal needs the network driver IDPF, which Debian 12 lacks. Source: debian_*.publish.json in Google's compute-image-tools"""
DEFAULT_DISK_GIB = 30
IMAGE_KEY = "moorings-image"
"""Metadata: the image as the pool named it. A disk shows only the image that a family stood for then"""
# Boot disks have the first two. They must not have the label of data disks, or they would count as volumes
NAME_LABEL = "moorings_cluster_name"
UID_LABEL = "moorings_cluster_uid"
POOL_LABEL = "moorings_pool"
ROLES_LABEL = "moorings_roles"

PUBLIC_KEY = re.compile(r"(ssh|ecdsa|sk)-[\w@.-]+ [A-Za-z0-9+/]+=*")
SCSI_SERIES = frozenset({"e2", "n1", "n2", "n2d", "t2d", "c2", "c2d"})
"""Later generations have other interfaces for disks and the network"""
STATES = {"PROVISIONING": MachineState.STARTING, "STAGING": MachineState.STARTING, "RUNNING": MachineState.RUNNING}
SPOT = {"provisioningModel": "SPOT", "instanceTerminationAction": "STOP", "automaticRestart": False, "onHostMaintenance": "TERMINATE"}
"""A preempted machine keeps its boot disk, so that starting it brings the node back without SSH"""
NO_ALIAS_ROUTES = """#!/bin/sh
# Google's guest agent would make the alias range local to this machine, and its pods unreachable.
file=/etc/default/instance_configs.cfg
grep -qs '^ip_aliases *= *false' $file && exit 0
printf '\\n[IpForwarding]\\nip_aliases = false\\n' >> $file
if command -v ggactl_plugin > /dev/null; then ggactl_plugin coreplugin restart; fi
systemctl try-restart --no-block google-guest-agent.service || true
"""


class Placement(NamedTuple):
    """Where a machine goes. Addresses are "" unless they are reserved. machine_type: as the API describes it."""

    zone: str
    subnetwork: str
    machine_type: Json
    internal_address: str = ""
    external_address: str = ""


def instance_body(blueprint: Blueprint, context: ProvisioningContext, name: str, pool: PoolConfig, placement: Placement) -> Json:
    """Return what instances.insert takes. Raises InvalidConfiguration."""
    is_server = SERVER in pool.roles
    labels = {NAME_LABEL: blueprint.config.name, UID_LABEL: blueprint.uid}
    tags = {blueprint.prefix, *blueprint.settings.node_tags, *([blueprint.server_tag] if is_server else [])}
    metadata = _metadata(blueprint, context) | {IMAGE_KEY: pool.image or _default_image(pool)}
    body: Json = {
        "name": name,
        "description": Mark(blueprint.owner, STACK).description,
        "machineType": f"zones/{placement.zone}/machineTypes/{pool.type or DEFAULT_TYPE}",
        "labels": labels | {POOL_LABEL: pool.name, ROLES_LABEL: "_".join(pool.roles)},
        "tags": {"items": sorted(tags)},
        "canIpForward": blueprint.ip_forwarding,  # on by default, because the pod network may be swapped to one with routes
        "networkInterfaces": [_interface(blueprint, placement)],
        "disks": [_boot_disk(pool, placement, labels)],
        "metadata": {"items": [{"key": key, "value": value} for key, value in metadata.items()]},
    }
    if is_server:
        body["serviceAccounts"] = [{"email": blueprint.account_email, "scopes": [*SCOPES, OBJECTS_SCOPE]}]
    if blueprint.secure_boot:
        body["shieldedInstanceConfig"] = {"enableSecureBoot": True, "enableVtpm": True, "enableIntegrityMonitoring": True}
    if pool.spot:
        body["scheduling"] = SPOT
    elif not _can_migrate(placement.machine_type):
        body["scheduling"] = {"onHostMaintenance": "TERMINATE", "automaticRestart": True}
    return body


def deviations(instance: Json, pool: PoolConfig) -> Iterator[str]:
    """Yield what an instance has in place of its pool's values."""
    if (machine_type := last(instance["machineType"])) != (pool.type or DEFAULT_TYPE):
        yield f"the type {machine_type}"
    for item in instance.get("metadata", {}).get("items", ()):
        if item["key"] == IMAGE_KEY and item["value"] != (pool.image or _default_image(pool)):
            yield f"the image {item['value']}"
    for disk in instance.get("disks", ()):
        if disk.get("boot") and int(disk["diskSizeGb"]) != boot_disk_gib(pool):
            yield f"a disk of {disk['diskSizeGb']}Gi"
    is_spot = instance.get("scheduling", {}).get("provisioningModel") == "SPOT"
    if is_spot != pool.spot:
        yield f"spot: {str(is_spot).lower()}"


def is_interchangeable(present: Json, wanted: Json) -> bool:
    """Whether an instance of one machine type can have another. Source: "Edit the machine type of a compute instance"."""

    def demands(machine_type: Json) -> tuple[bool, str, bool]:
        return machine_type.get("architecture") == "ARM64", boot_disk_type(machine_type["name"]), _can_migrate(machine_type)

    series = {machine_type["name"].partition("-")[0] for machine_type in (present, wanted)}
    return demands(present) == demands(wanted) and (len(series) == 1 or series <= SCSI_SERIES)


def with_key(metadata: Json, user: str, public_key: str) -> Json:
    """Return an instance's metadata with one more SSH key. Raises InvalidConfiguration."""
    values = {item["key"]: item.get("value", "") for item in metadata.get("items", ())}
    lines = values.get("ssh-keys", "").splitlines()
    line = _key_line(user, public_key)
    if line in lines:
        return metadata
    values["ssh-keys"] = "\n".join([*lines, line])
    return {"fingerprint": metadata["fingerprint"], "items": [{"key": key, "value": value} for key, value in values.items()]}


def boot_disk_gib(pool: PoolConfig) -> int:
    """Return the size of a pool's boot disks."""
    return to_gib(pool.disk_size) or DEFAULT_DISK_GIB


def _default_image(pool: PoolConfig) -> str:
    return METAL_IMAGE if pool.type.endswith("-metal") else DEFAULT_IMAGE


def _can_migrate(machine_type: Json) -> bool:
    """Google refuses its own default, live migration, for types with GPUs and for bare metal."""
    return not machine_type.get("accelerators") and not machine_type["name"].endswith("-metal")


def _interface(blueprint: Blueprint, placement: Placement) -> Json:
    interface: Json = {"subnetwork": url_of(placement.subnetwork)}
    if placement.internal_address:
        interface["networkIP"] = placement.internal_address
    if blueprint.external_addresses:
        reserved = {"natIP": placement.external_address} if placement.external_address else {}
        interface["accessConfigs"] = [{"name": "external", "type": "ONE_TO_ONE_NAT", **reserved}]
    return interface


def _boot_disk(pool: PoolConfig, placement: Placement, labels: Mapping[str, str]) -> Json:
    parameters = {
        "sourceImage": pool.image or _default_image(pool) + ("-arm64" if placement.machine_type.get("architecture") == "ARM64" else ""),
        "diskSizeGb": str(boot_disk_gib(pool)),
        "diskType": f"zones/{placement.zone}/diskTypes/{boot_disk_type(pool.type or DEFAULT_TYPE)}",
        "labels": dict(labels),
    }
    return {"boot": True, "autoDelete": True, "initializeParams": parameters}


def _key_line(user: str, public_key: str) -> str:
    """Every process on the machine can read metadata, so nothing but the two public fields of the key is taken."""
    key = " ".join(public_key.split()[:2])
    if not PUBLIC_KEY.fullmatch(key):
        raise InvalidConfiguration("machines need a public SSH key such as that in ~/.ssh/id_ed25519.pub: check machines.ssh.identityFile")
    return f"{user}:{key} {user}"


def _metadata(blueprint: Blueprint, context: ProvisioningContext) -> dict[str, str]:
    metadata = {
        "ssh-keys": _key_line(context.ssh_user, context.public_key),
        "enable-oslogin": "FALSE",  # where the project enables it, keys in metadata are ignored
        "block-project-ssh-keys": "TRUE",  # without OS Login, the project's old keys would give root
        "enable-guest-attributes": "TRUE",
    }
    return metadata | ({"startup-script": NO_ALIAS_ROUTES} if blueprint.settings.pod_range else {})


def to_machine(instance: Json) -> Machine:
    """Return an instance as the port has it."""
    known = instance_of(instance)
    addresses = dict(reversed(known.addresses))
    labels = instance.get("labels") or {}
    return Machine(
        name=instance["name"],
        pool=labels.get(POOL_LABEL, ""),
        roles=tuple(filter(None, labels.get(ROLES_LABEL, "").split("_"))),
        zone=known.zone,
        state=STATES.get(instance["status"], MachineState.STOPPED),
        provider_id=known.provider_id,
        internal_address=addresses.get("InternalIP", ""),
        external_address=addresses.get("ExternalIP", ""),
        type=known.type,
    )
