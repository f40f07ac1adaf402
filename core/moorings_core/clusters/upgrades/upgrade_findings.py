"""What an upgrade to this release changes in a cluster, and what is in its way: a finding with advice. Pure."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.base.release import FORMATS, LAB_FORMATS, VERSION
from moorings_core.client.problem_reports import node_problems
from moorings_core.config import ConfigError, cloud_choice
from moorings_core.kubernetes.api.identity_lease import address_of, status_of
from moorings_core.kubernetes.api.version_skew import agent_version, has_agent, is_earlier
from moorings_core.ports import network, objects
from moorings_core.ports.findings import Finding
from moorings_core.ports.objects import Object, annotations_of, key_of, name_of
from moorings_core.volumes.volume_moves import COMPLETED, FAILED


def versions(servers: Sequence[Object], nodes: Sequence[Object]) -> Iterator[Finding]:
    """Yield the releases that run. servers: their Leases."""
    running: dict[tuple[str, str], list[str]] = defaultdict(list)
    for lease in servers:
        running["servers", status_of(lease)["version"]].append(address_of(lease))
    for node in filter(has_agent, nodes):
        running["nodes", agent_version(node)].append(name_of(node))
    for (area, version), names in running.items():
        if is_earlier(VERSION, version):
            yield Finding.failed(area, f"{version}, which is later than {VERSION}: {some(names)}", "install that release or a later one")
        else:
            change = "as this release" if version == VERSION else f"upgrade to {VERSION}"
            yield Finding(area, f"{version or 'unknown'}, {change}: {some(names)}")
    if silent := [name_of(node) for node in nodes if not is_ready(node)]:
        yield Finding.failed("nodes", f"not Ready: {some(silent)}", "moorings cluster status")
    if failing := [name_of(node) for node in nodes if node_problems(node)]:
        yield Finding("nodes", f"components are failing on {some(failing)}, as `moorings cluster status` shows")


def formats(servers: Sequence[Object]) -> Iterator[Finding]:
    """Yield the stored formats that would change."""
    reported = {(name, number) for lease in servers for name, number in status_of(lease)["formats"].items() if name not in LAB_FORMATS}
    stored = {(name, number) for name, number in reported if number != FORMATS.get(name)}
    for name, number in sorted(stored):
        if number > FORMATS.get(name, 0):
            yield Finding.failed("formats", f"{name} has the version {number}, which this release can't read", "install a later release")
        else:
            yield Finding("formats", f"{name} is migrated from version {number} to {FORMATS[name]}, which only a backup undoes")
    if not stored:
        yield Finding("formats", "no format changes")


def cluster_file(error: ConfigError, *, is_fatal: bool) -> Iterator[Finding]:
    """Yield what this release finds wrong with the cluster file. is_fatal: no server or agent would start with it."""
    for each in error.all:
        if is_fatal:
            yield Finding.failed("cluster file", str(each), "correct it on the servers and in the ConfigMap kube-system/moorings")
        else:
            yield Finding("cluster file", f"{each} (a running cluster goes on)")


def under_way(config_map: Object, nodes: Sequence[Object], moves: Sequence[Object]) -> Iterator[Finding]:
    """Yield swaps and moves that should end first."""
    marks = {name_of(node): annotations_of(node) for node in nodes}
    if swapping := [name for name, each in marks.items() if each.get(network.ACCEPTS) != each.get(network.SENDS)]:
        yield Finding.failed("swaps", f"the network is being swapped on {some(swapping)}", "wait until it is done")
    if annotations_of(config_map).get(cloud_choice.LEAVING):
        yield Finding.failed("swaps", "the cloud is being swapped", "wait until it is done")
    if moving := [str(key_of(move)) for move in moves if objects.status_of(move).get("phase") not in (COMPLETED, FAILED)]:
        yield Finding.failed("swaps", f"volumes are moving: {some(moving)}", "moorings volume moves -A")


def steps(servers: Sequence[Object], nodes: Sequence[Object], *, is_lab: bool = False) -> Iterator[Finding]:
    """Yield what is to be done."""
    hosts = {
        "server": [address_of(lease) for lease in servers if status_of(lease)["version"] != VERSION],
        "agent": [name_of(node) for node in filter(has_agent, nodes) if agent_version(node) != VERSION],
    }
    if not any(hosts.values()):
        yield Finding("steps", f"none: all run {VERSION}")
        return
    if is_lab:  # a plain `moorings backup` would save this machine's own server, or fail
        yield Finding("steps", 'read CHANGELOG.md, then make a backup as the manual shows under "Upgrading a lab"')
        yield Finding("steps", "in a lab: moorings up LAB")
        return
    yield Finding("steps", "read CHANGELOG.md, then: moorings backup FILE")
    for role, names in hosts.items():
        if names:  # a plain restart would keep the old unit and settings of the host
            yield Finding("steps", f"one at a time on {some(names)}: install the package, then run: moorings install {role}")
