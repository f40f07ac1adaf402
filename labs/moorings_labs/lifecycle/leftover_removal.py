"""Removes what deleted labs have left, as far as it is certain to be theirs."""

import asyncio
import os
import shutil
import signal
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from moorings_core.base.polling import poll
from moorings_core.base.terminal.progress import say
from moorings_core.kernel import loop_devices
from moorings_core.kernel.mounts import mount_table
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import cgroups, leak_check
from moorings_labs.host.leak_check import Resource
from moorings_labs.layout import PREFIX
from moorings_labs.networking import network

END_SECONDS = 10.0
POLL_SECONDS = 0.05


def remove(leftovers: Sequence[Resource]) -> None:
    """Remove some resources, and warn of those that resist. Mounts and a lab's directory may hold a user's files, so they stay."""
    for kind, remover in REMOVERS.items():
        for resource in leftovers:
            if resource.kind == kind and resource.lab not in leak_check.living():  # a new lab may have got its id meanwhile
                try:
                    remover(resource)
                except (MooringsError, OSError) as error:
                    say(f"warning: the {kind} {resource.name} stays: {error}")


def _end_process(resource: Resource) -> None:
    """A command line that names a lab may be the user's pager, so only the cgroup counts."""
    pid = int(resource.name.partition(" ")[0])
    with suppress(ProcessLookupError, FileNotFoundError):
        if f"/{PREFIX}-{resource.lab}/" in Path(f"/proc/{pid}/cgroup").read_text():
            os.kill(pid, signal.SIGKILL)


def _remove_cgroup(resource: Resource) -> None:
    group = f"{PREFIX}-{resource.lab}"
    if Path(resource.name) in cgroups.directories(group):
        nodes = {path.name for directory in cgroups.directories(group) for path in directory.glob("*") if path.is_dir()}
        for node in nodes:
            cgroups.thaw_containers(group, node)
        poll(lambda: not cgroups.members(group, ""), END_SECONDS, POLL_SECONDS)
        cgroups.remove(group, None, *nodes)


def _detach_loop(resource: Resource) -> None:
    """A device that is in use goes only with its last user."""
    device, _, file = resource.name.partition(" ")
    path = file.removesuffix(" (deleted)")
    loop_devices.detach_if_backed_by(f"/dev/{device}", path)


def _remove_sockets(resource: Resource) -> None:
    directory = Path(resource.name)
    if directory == leak_check.RUN / resource.lab and not any(Path(mount.path).is_relative_to(directory) for mount in mount_table()):
        shutil.rmtree(directory)


def _is_named(resource: Resource) -> bool:
    return resource.name.startswith(f"{PREFIX}-{resource.lab}")


def _remove_link(resource: Resource) -> None:
    if _is_named(resource):
        network.remove_link("", resource.name)


def _remove_namespace(resource: Resource) -> None:
    if _is_named(resource):
        asyncio.run(network.remove_namespaces(resource.name))


REMOVERS: dict[str, Callable[[Resource], None]] = {
    "process": _end_process,
    "cgroup": _remove_cgroup,
    "link": _remove_link,
    "namespace": _remove_namespace,
    "loop": _detach_loop,
    "file": _remove_sockets,
}
"""In the order in which they hold each other. Addresses and routes go with their link"""
