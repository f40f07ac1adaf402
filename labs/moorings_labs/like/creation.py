"""Creates a lab that imitates a platform: with a running cluster, or empty."""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from importlib.util import find_spec

from moorings_core.base import extras, patience, programs
from moorings_core.base.terminal.progress import step
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.config.lab_topology import BORDER
from moorings_core.ports.cluster import ClusterConfig, PublishedPort
from moorings_core.ports.machines import MachinesConfig
from moorings_core.ports.objects import name_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_labs import cloud_process
from moorings_labs.lab import Lab, LabError, LabTimeout, find_lab
from moorings_labs.lifecycle import lab_lifecycle
from moorings_labs.node import ceph_machine
from moorings_labs.platform_record import CLIENT, Like, Platform

from . import client, cluster_file, gateway, metal

DEFAULT_HOSTS = 3
POLL_SECONDS = 0.2
CLOUD_TAINTS = ("node.cloudprovider.kubernetes.io/uninitialized", "node.kubernetes.io/network-unavailable")
MODULES = {
    "gce": ("googleapiclient", "google.cloud", "google.cloud.compute_v1"),
    "aws": ("moto", "flask", "flask_cors", "boto3"),
    "metal": (),
}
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
        lab = await lab_lifecycle.up(
            name, text, timeout, unnamed=unnamed, publish=publish, begun=begun, platform=self.platform, connected=self._connected
        )
        if self.platform.is_cloud and lab.servers:
            with step("nodes known to the cloud"):
                await _wait_until_initialized(lab, timeout)
        return lab

    async def _connected(self, lab: Lab) -> None:
        await asyncio.to_thread(gateway.connect, lab)
        public_key = client.write_key(lab.layout, self.machines.ssh)
        if self.machines.hosts:
            metal.write_access(lab, self.machines, public_key)
        if self.platform.is_cloud:
            with step("cloud"):
                cloud_process.start(lab.layout)
                await asyncio.to_thread(cloud_process.ask, lab.layout)


def plan(like: Like, text: str, config: ClusterConfig, *, empty: bool, hosts: int = 0) -> Blueprint:
    """Return what to make of a cluster file; one with `machines` gives an empty platform. Raises LabError."""
    machines = config.machines
    is_empty = empty or bool(hosts or machines.hosts or machines.pools)
    _check(like, config)
    place = cluster_file.parameters(like, config, is_empty=is_empty)
    bare = {CLIENT: client.machine(machines)}
    if is_empty:
        _require_programs()
        text = cluster_file.of_empty_platform(config)
    else:
        text = cluster_file.completed(like, text, place)
    if is_empty and like == "metal":
        machines = replace(machines, hosts=machines.hosts or metal.default_hosts(hosts or DEFAULT_HOSTS))
        bare = metal.machines(machines.hosts) | bare
    if any(machine.disks for machine in bare.values()):
        ceph_machine.require_packages()
    return Blueprint(Platform(like, is_empty, place, bare), text, machines)


async def _wait_until_initialized(lab: Lab, timeout: float) -> None:
    """A Ready node takes no pods until the cloud has found its machine and routes its pods."""
    api = HttpClient.from_kubeconfig(lab.layout.kubeconfig)
    waiting = ["the API has not answered"]
    try:
        async with api, patience.timeout(timeout):
            while waiting:
                nodes = (await api.list(NODES, labels=REAL_NODES)).items
                taints = ((name_of(node), taint["key"]) for node in nodes for taint in node["spec"].get("taints") or ())
                waiting = [f"{name} has the taint {key}" for name, key in taints if key in CLOUD_TAINTS]
                await asyncio.sleep(POLL_SECONDS if waiting else 0)
    except TimeoutError:
        raise LabTimeout(f"after {timeout:g}s {waiting[0]}. Next: moorings logs {lab.state.name}/{lab.server}") from None


def _check(like: Like, config: ClusterConfig) -> None:
    other_cloud = config.cloud.backend in ("gce", "aws", "libvirt") and config.cloud.backend != like
    if other_cloud or (config.machines.pools and like == "metal"):
        raise LabError(f"the file is for the cloud {config.cloud.backend}, not for a lab like {like}")
    if config.machines.hosts and like != "metal":
        raise LabError("the file lists hosts that exist already: rehearse it with --like metal")
    if config.lab.egress == "open":
        raise LabError(f"lab.egress: a lab like {like} stays closed, so that nothing in it can reach a real cloud")
    if like != "metal":
        _check_topology(like, config)
    for name in config.cloud.parameters.keys() & {"endpoint", "credentialsFile", "vpc", "subnets"}:
        raise LabError(f"cloud.parameters.{name}: a lab like {like} has its own API, credentials and network; leave the field out")
    if any(node.name == CLIENT for node in config.lab.nodes):
        raise LabError(f"lab.nodes: {CLIENT} is the name of the machine outside; choose another one")
    if not all(map(find_spec, MODULES[like])):
        raise LabError(f"--like {like} needs the extra `like`: {extras.install_command('like')}")


def _check_topology(like: Like, config: ClusterConfig) -> None:
    topology = config.lab.topology
    site_switches = {switch.name for switch in topology.switches if switch.site}
    site_routers = {router.name for router in topology.routers if router.site}
    sites = site_switches | site_routers if like == "gce" else set()
    if set(topology.device_names) - sites - ({BORDER} if sites else set()) or config.has_lab_ipv6:
        parts = "racks, switches" if like == "gce" else "racks, sites, switches"
        raise LabError(f"a lab like {like} has the cloud's IPv4 network: leave out {parts}, routers and IPv6")
    for node in config.lab.nodes:
        if len(node.switches) > 1 or ("server" in node.roles and node.switches[0] in sites):
            raise LabError(f"lab.nodes: in a lab like {like}, {node.name} has one switch, and servers are in the cloud")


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
