"""What the components in a node's agent have for themselves: a fault there hits one of them and leaves their process alone."""

from pathlib import Path

from moorings_labs.lab import Lab, NoSuchNode
from moorings_labs.networking import network

from .processes import FaultError, require_running

SOCKETS = {"cni": "cni.sock", "csi": "plugins/*.csi.moorings.dev/csi.sock"}
FILES = {"cni": ("cni/attachments.journal",), "csi": ("volumes/*/volumes", "volumes/*/meta/*/")}
"""Below the agent's directory. strace matches whole paths, so files that are still to come fail when their directory is synced."""


def require(lab: Lab, node: str, component: str) -> None:
    """Raise NoSuchNode for a node without an agent, and LabError for one that is off."""
    lab.distribution.require("fault --component")
    if not lab.plan(node).is_node:
        raise NoSuchNode(f"node {node} has no {component}: it runs no agent")
    require_running(lab, node)


def netns(lab: Lab, node: str) -> Path:
    """Return a node's network namespace, which exists while the node runs."""
    return network.NETNS / lab.layout.namespace(node)


def sockets(lab: Lab, node: str, component: str) -> list[Path]:
    """Return the unix sockets that a component listens on."""
    plan = lab.plan(node)
    return sorted((plan.run if component == "cni" else plan.root / "agent").glob(SOCKETS[component])) if component in SOCKETS else []


def files(lab: Lab, node: str, component: str) -> list[Path]:
    """Return the files and directories that a component syncs. Raises FaultError where it has none, and as `require`."""
    require(lab, node, component)
    found = [path.resolve() for pattern in FILES[component] for path in (lab.plan(node).root / "agent").glob(pattern)]
    if not found:
        raise FaultError(f"--component {component}: it keeps no files in the agent's directory on {node}")
    return found
