"""Builds the command that runs another one inside a lab's device, for `moorings exec` and `Cluster.node`."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from moorings_core.ports.topology import MAIN_SWITCH

from .egress import node_settings
from .faults import clocks
from .lab import Lab
from .node import node_namespaces


class Entry(NamedTuple):
    """A command in a device: the words that enter the device, the words to run there, and the environment of both."""

    enter: list[str]
    command: list[str]
    environment: dict[str, str]


def entry_for(lab: Lab, device: str, words: Sequence[str], environment: Mapping[str, str]) -> Entry:
    """Return how a caller with this environment runs a command in a node, host, router or switch. Raises LabError."""
    if device in (MAIN_SWITCH, *lab.state.devices) and device not in dict(lab.state.nodes):
        from .lifecycle import routers

        enter, command = routers.command_in(lab.layout, lab.topology.device(device), words)
        return Entry(enter, command, dict(environment))
    plan = lab.plan(device)
    if plan.platform:
        from .node import platform_commands

        words, environment = platform_commands.prepare_command(plan, words, environment)
    command = [*clocks.command_prefix(lab, device), *words]
    return Entry(node_namespaces.enter(lab.layout, device), command, node_settings.with_proxy(lab, environment))
