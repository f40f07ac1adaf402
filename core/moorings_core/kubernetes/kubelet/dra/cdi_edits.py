"""Gives a container its CDI devices. Where the runtime knows no CDI, their edits become variables, mounts, devices and groups of CRI.

An edit that CRI can't express is an error: no container starts with a part of its device.
Source: the Container Device Interface (CDI), specs-go 1.1.0.
"""

import asyncio
import os
import stat
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import ContainerSpec, MountSpec, Runtime

from . import cdi_specs
from .cdi_specs import CdiError

PROPAGATIONS = {"private": "", "rprivate": "", "rslave": "HostToContainer", "rshared": "Bidirectional"}
MOUNT_OPTIONS = {"bind", "rbind", "ro", "rw", *PROPAGATIONS}
NEEDS_RUNTIME = "needs a container runtime with CDI: containerd 2, or 1.7 with enable_cdi"


async def with_cdi_devices(spec: ContainerSpec, names: tuple[str, ...], runtime: Runtime) -> ContainerSpec:
    """Return a container with its devices. Raises CdiError, RuntimeFailure.

    The runtime is asked each time: it may be exchanged under a running agent, and one without CDI ignores the names silently.
    """
    if (await runtime.features()).cdi:
        return replace(spec, cdi_devices=names)
    return await asyncio.to_thread(with_edits, spec, names, cdi_specs.DIRECTORIES)


def with_edits(spec: ContainerSpec, names: Sequence[str], directories: Sequence[Path]) -> ContainerSpec:
    """Return a container with the edits of devices; they replace its own variables and paths. Blocks. Raises CdiError."""
    for name, edits in cdi_specs.edits_of(names, directories):
        try:
            spec = _edited(spec, edits)
        except (CdiError, OSError) as error:
            raise CdiError(f"CDI device {name}: {error}") from error
        except (AttributeError, KeyError, TypeError, ValueError) as error:
            raise CdiError(f"CDI device {name} has invalid edits: {type(error).__name__}: {error}") from error
    return spec


def _edited(spec: ContainerSpec, edits: Object) -> ContainerSpec:
    if unknown := sorted(kind for kind, given in edits.items() if given and kind not in EDITS):
        raise CdiError(f"its edit {unknown[0]} {NEEDS_RUNTIME}")
    for kind, edit in EDITS.items():
        for each in edits.get(kind) or ():
            spec = edit(spec, each)
    return spec


def _variable(spec: ContainerSpec, variable: str) -> ContainerSpec:
    """It comes first: upstream's e2e specs miss the last line of `env`, and crun, unlike runc, adds no HOME there."""
    name, equals, value = variable.partition("=")
    if not name or not equals:
        raise ValueError(f"{variable[:100]!r} is not NAME=VALUE")
    return replace(spec, environment=((name, value), *(each for each in spec.environment if each[0] != name)))


def _mount(spec: ContainerSpec, mount: Object) -> ContainerSpec:
    host, inside, options = _path(mount["hostPath"]), _path(mount["containerPath"]), mount.get("options") or ()
    if mount.get("type") != "bind" and not {"bind", "rbind"} & set(options):
        raise CdiError(f"the mount at {inside} is not a bind mount, and {NEEDS_RUNTIME}")
    if unknown := sorted(set(options) - MOUNT_OPTIONS):
        raise CdiError(f"the option {unknown[0]} of the mount at {inside} {NEEDS_RUNTIME}")
    os.stat(host)  # containerd would make a directory there
    made = MountSpec(host, inside, "ro" in options, next((PROPAGATIONS[o] for o in options if o in PROPAGATIONS), ""))
    return replace(spec, mounts=(*(each for each in spec.mounts if each.container != inside), made))


def _device_node(spec: ContainerSpec, node: Object) -> ContainerSpec:
    inside, host, permissions = _path(node["path"]), _path(node.get("hostPath") or node["path"]), node.get("permissions") or "rwm"
    if "r" not in permissions:
        raise CdiError(f"the permissions {permissions!r} of {inside} {NEEDS_RUNTIME}")
    _require_same(node, host)
    read_only = spec.read_only_devices - {inside} if "w" in permissions else spec.read_only_devices | {inside}
    return replace(spec, devices=(*(each for each in spec.devices if each[1] != inside), (host, inside)), read_only_devices=read_only)


def _require_same(node: Object, host: str) -> None:
    """CRI copies a device node of the host: it can't make a different one."""
    found = os.stat(host)
    kind = {stat.S_IFCHR: "c", stat.S_IFBLK: "b"}.get(stat.S_IFMT(found.st_mode))
    if kind is None:
        raise CdiError(f"{host} is not a character or block device")
    numbers = {"major": os.major(found.st_rdev), "minor": os.minor(found.st_rdev)} if node.get("major") else {}
    actual = {"type": kind, "fileMode": found.st_mode & 0o777, "uid": found.st_uid, "gid": found.st_gid, **numbers}
    given = {**node, "fileMode": node["fileMode"] & 0o777} if node.get("fileMode") else node
    if other := [field for field, value in actual.items() if given.get(field) not in (None, "", value)]:
        raise CdiError(f"a device node with another {other[0]} than {host} has {NEEDS_RUNTIME}")


def _group(spec: ContainerSpec, group: int) -> ContainerSpec:
    if not 0 <= group < 2**32:
        raise ValueError(f"{group} is no group id")
    groups = spec.security.groups
    return spec if group in (0, *groups) else replace(spec, security=replace(spec.security, groups=(*groups, int(group))))


def _path(given: str) -> str:
    if not given.startswith("/"):
        raise ValueError(f"{given[:100]!r} is no absolute path")
    return given


EDITS: dict[str, Callable[[ContainerSpec, Any], ContainerSpec]] = {
    "env": _variable,
    "deviceNodes": _device_node,
    "mounts": _mount,
    "additionalGids": _group,
}
