"""`moorings exec`: a command inside a device or pod."""

from __future__ import annotations

import os
import sys
from dataclasses import replace

import click

from moorings_core.base.terminal.signals import become_inside
from moorings_core.cli.cluster_options import ChosenCluster, unannounced, with_cluster_options

from .lab_argument import NODE

TERMINAL = ("-i", "-t", "-it", "-ti")
"""Flags with which docker and kubectl allocate a terminal; accepted and ignored: the command always has the user's own"""
NAMESPACE_FLAGS = ("-n", "--namespace")
"""As an option of click, -n would be taken from a command that has no -- before it, such as `ss -n`."""


@click.command(context_settings={"ignore_unknown_options": True})
@NODE
@click.argument("command", nargs=-1, required=True)
@with_cluster_options
@click.option("--container", default="", help="the container of a pod; default: the one that kubectl takes")
@unannounced
def exec_(node_name: str, command: tuple[str, ...], cluster: ChosenCluster, container: str = "") -> None:
    """Run a command inside a node, host, router, switch or pod, and exit with its exit code.

    In place of NODE, name a pod as for faults: web, pod/web, shop/pod/web, app=web, deploy/web or svc/web. Of several pods, the first
    is used. Unlike `kubectl exec`, this also reaches pods behind a partition. -n NAMESPACE may stand next to the pod.

    Example: moorings exec node-1 -- ip route
    """
    from moorings_core.ports.topology import MAIN_SWITCH
    from moorings_labs import node_entry

    from . import lab_argument

    if node_name in TERMINAL and len(command) > 1:
        node_name, command = command[0], command[1:]
    if len(command) > 2 and node_name in NAMESPACE_FLAGS:
        cluster, node_name, command = replace(cluster, namespace_flag=command[0]), command[1], command[2:]
    elif len(command) > 2 and command[0] in NAMESPACE_FLAGS:
        cluster, command = replace(cluster, namespace_flag=command[1]), command[2:]
    lab, node, namespace = lab_argument.find_target(node_name, cluster)
    words = command[1:] if command[0] == "--" else command
    if node not in (MAIN_SWITCH, *lab.state.devices, *dict(lab.state.nodes)):
        from . import pod_exec

        if target := pod_exec.find(lab, node, namespace, container):
            sys.exit(pod_exec.run(target, words))
    if container:
        raise click.UsageError(f"--container is for pods, and {node} is none; put the command's own options after --")
    entry = node_entry.entry_for(lab, node, words, os.environ)
    os.environ.clear()
    os.environ.update(entry.environment)
    become_inside(entry.enter, entry.command)
