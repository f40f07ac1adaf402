"""Creates a lab that imitates a platform: with a running cluster, or empty."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from moorings_core import programs
from moorings_core.ports.cluster import ClusterConfig, PublishedPort
from moorings_core.ports.machines import MachinesConfig
from moorings_labs.lab import Lab, LabError, find_lab
from moorings_labs.lifecycle import lab_lifecycle
from moorings_labs.platform_record import CLIENT, Like, Platform

from . import client, gateway, metal

DEFAULT_HOSTS = 3
HOST_PROGRAMS = {"sshd": "openssh-server", "ssh": "openssh-client", "sudo": "sudo", "useradd": "passwd"}


@dataclass(frozen=True, slots=True)
class Blueprint:
    """text: the lab's own cluster file. machines: what the client is to reach."""

    platform: Platform
    text: str
    machines: MachinesConfig = field(default_factory=MachinesConfig)

    async def up(
        self,
        name: str,
        text: str,
        timeout: float,
        *,
        unnamed: bool = False,
        publish: Sequence[PublishedPort] = (),
        begun: Callable[[str], None] | None = None,
    ) -> Lab:
        """Create or complete a lab, as `lab_lifecycle.up` does."""
        return await lab_lifecycle.up(
            name, text, timeout, unnamed=unnamed, publish=publish, begun=begun, platform=self.platform, connected=self._connected
        )

    async def _connected(self, lab: Lab) -> None:
        await asyncio.to_thread(gateway.connect, lab)
        public_key = client.write_key(lab.layout, self.machines.ssh)
        if self.machines.hosts:
            metal.write_access(lab, self.machines, public_key)


def plan(like: Like, text: str, config: ClusterConfig, *, empty: bool, hosts: int = 0) -> Blueprint:
    """Return what to make of a cluster file; one with `machines` gives an empty platform. Raises LabError."""
    machines = config.machines
    is_empty = empty or bool(hosts or machines.hosts or machines.pools)
    bare = {CLIENT: client.machine(machines)}
    if is_empty:
        _require_programs()
        text = f"lab: {{subnet: {config.lab.subnet}}}" if config.lab.subnet else ""
    if is_empty and like == "metal":
        machines = replace(machines, hosts=machines.hosts or metal.default_hosts(hosts or DEFAULT_HOSTS))
        bare = metal.machines(machines.hosts) | bare
    return Blueprint(Platform(like, is_empty, {}, bare), text, machines)


def _require_programs() -> None:
    if missing := {program: package for program, package in HOST_PROGRAMS.items() if not programs.find(program)}:
        raise LabError(
            f"the machines of an empty platform need {', '.join(missing)}. In a clone `scripts/setup.sh quick` brings them "
            f"without starting a service; otherwise install the packages {' '.join(missing.values())}"
        )


def for_existing(name: str, wanted: Blueprint, *, is_specified: bool) -> Blueprint:
    """Return the blueprint that completes a lab. is_specified: the user has given a file or a number of hosts. Raises LabError."""
    lab = find_lab(name)
    platform = lab.platform or wanted.platform
    is_same = wanted.platform.machines.items() <= platform.machines.items() and wanted.platform.parameters == platform.parameters
    if wanted.platform.is_empty != platform.is_empty or (is_specified and platform.is_empty and not is_same):
        raise LabError(f"lab {name} exists with other machines or another project: choose another name, or run `moorings down {name}`")
    return wanted if is_specified else Blueprint(platform, lab.layout.cluster_file.read_text())
