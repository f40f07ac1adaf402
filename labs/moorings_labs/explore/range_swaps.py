"""The step `swap-ranges`. Each target switches between two states, so it is a change whatever earlier rounds have done."""

import json
import subprocess
import tempfile
from collections.abc import Callable, Sequence

from moorings_core.base import atomic_files
from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.config import cluster_map
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.swaps.backend_swap import Phase, phase_of, status_of
from moorings_core.swaps.choice import POD_CIDRS, RANGES, SERVICE_CIDRS, Section
from moorings_labs.cluster import CommandFailed

from .stage import COMMAND_SECONDS, Stage
from .steps import Step
from .verdicts import StepRefused

KIND = "swap-ranges"
ADDED = "10.200.0.0/16"
REPLACEMENTS = ("10.201.0.0/16", "10.202.0.0/16")
PODS6 = "fd00:200::/48"
SERVICES6 = "fd00:201::/112"
POD_RANGES = (ADDED, *REPLACEMENTS, PODS6)
"""All that pods may get"""
Ranges = tuple[list[str], list[str]]


def _add(pods: list[str], services: list[str]) -> Ranges:
    return [cidr for cidr in pods if cidr != ADDED] if ADDED in pods else [*pods, ADDED], services


def _replace(pods: list[str], services: list[str]) -> Ranges:
    return [next(cidr for cidr in REPLACEMENTS if cidr != pods[0]), *pods[1:]], services


def _dual_stack(pods: list[str], services: list[str]) -> Ranges:
    if any(":" in cidr for cidr in pods):
        return [cidr for cidr in pods if ":" not in cidr], [cidr for cidr in services if ":" not in cidr]
    return [*pods, PODS6], [*services, SERVICES6]


CHANGES: dict[str, Callable[[list[str], list[str]], Ranges]] = {"add": _add, "replace": _replace, "dual-stack": _dual_stack}


def targets_of(config: ClusterConfig) -> Sequence[str]:
    """Return the changes that a lab can make."""
    firsts = (*config.network.pod_cidrs[:1], *config.services.cidrs[:1])
    if config.lab.kubernetes.upstream or not config.network.allocate_node_cidrs or any(":" in cidr for cidr in firsts):
        return ()
    return [name for name in CHANGES if name != "dual-stack" or config.lab.topology.ipv6]


def swap_ranges(stage: Stage, step: Step) -> None:
    """Create the BackendSwap itself: `apply` would undo the other swaps of its round. Raises StepRefused, CommandFailed."""
    if step.target not in CHANGES:
        raise StepRefused(f"{KIND} has the targets {', '.join(CHANGES)}, not {step.target!r}")
    section = Section(RANGES)
    present = section.read(_stored_file(stage)).settings
    pods, services = CHANGES[step.target](present[POD_CIDRS], present[SERVICE_CIDRS])
    swap = json.loads(_run(stage, {POD_CIDRS: pods, SERVICE_CIDRS: services}))
    file = stage.lab.layout.cluster_file  # faults tell pods by its ranges
    atomic_files.write(file, section.write(file.read_text(), section.read(_stored_file(stage))).encode())
    message = status_of(swap).get("message", "")
    if phase_of(swap) is Phase.REFUSED:
        raise StepRefused(message)
    if phase_of(swap) is not Phase.COMPLETED:
        raise CommandFailed(subprocess.CompletedProcess([KIND, step.target], 1, "", f"{phase_of(swap)}: {message}"))


def _run(stage: Stage, settings: dict[str, list[str]]) -> str:
    """Return the ended swap as JSON."""
    spec = {"port": RANGES, "settings": settings, "options": {"allowUnownedPods": True, "drainSeconds": 60}}
    swap = {"apiVersion": BACKEND_SWAPS.api_version, "kind": BACKEND_SWAPS.kind, "metadata": {"generateName": f"{RANGES}-"}, "spec": spec}
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(swap, file)
        file.flush()
        name = stage.kubectl("create", "-f", file.name, "-o", "name").strip()
    return stage.kubectl("wait", name, "--for=jsonpath={.status.completionTime}", f"--timeout={COMMAND_SECONDS - 10}s", "-o", "json")


def _stored_file(stage: Stage) -> str:
    return str(stage.cluster.get("configmap", cluster_map.NAME, "-n", cluster_map.NAMESPACE)["data"][cluster_map.FILE])
