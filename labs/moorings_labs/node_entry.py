"""Enters an ordinary node as `moorings exec` does, without the start of another Python."""

import os

from moorings_core.ports.errors import MooringsError

from .egress import settings
from .faults import clocks
from .lab import find_lab
from .node import node_namespaces


def words_for(name: str, node: str) -> list[str] | None:
    """Return the words before a command that run it in a lab's node, or None if that takes `moorings exec`.

    That is so for other devices, for errors, and where it changes the environment: in open labs, on platforms, without sbin in PATH.
    """
    try:
        lab = find_lab(name)
        if lab.platform or node not in dict(lab.state.nodes) or settings.load(lab.layout).is_open or "/usr/sbin" not in os.get_exec_path():
            return None
        return [*node_namespaces.enter(lab.layout, node), "env", "--", *clocks.command_prefix(lab, node)]
    except (MooringsError, OSError):
        return None
