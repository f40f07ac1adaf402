"""Resolves the target or peer of a fault: a rack, a device, a link or pods."""

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.kernel import rtnetlink
from moorings_labs import endpoints, name_grammar
from moorings_labs.lab import Lab, NoSuchNode
from moorings_labs.node import sandboxes
from moorings_labs.rootless import mode as rootless

from .processes import FaultError
from .records import Pod, TargetType

MAX_ENDED_PODS = 100
"""That a record keeps, while its selector follows their successors"""


@dataclass(frozen=True, slots=True)
class Target:
    """What a text names; the fields are those of FaultRecord."""

    type: TargetType
    devices: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    links: tuple[str, ...] = ()
    pods: tuple[Pod, ...] = ()


def names_pods(text: str) -> bool:
    """Whether a text is KIND/NAME or a selector."""
    return name_grammar.parse(text) is not None


def resolve(lab: Lab, text: str, namespace: str) -> Target:
    """Return what a text names, never nothing. Raises FaultError, LabError, NotInTopology."""
    if not 0 < len(text) <= endpoints.MAX_TEXT or not text.isprintable():
        raise FaultError(f"a target has 1 to {endpoints.MAX_TEXT} printable characters, got {text[:40]!r}")
    if names_pods(text):
        return Target("pods", pods=select(lab, text, namespace))
    topology = lab.topology
    if ":" in text:
        return Target("link", links=(topology.link(text).name,))
    if text in topology.racks:
        rack = topology.rack(text)
        nodes = tuple(device.name for device in rack if device.kind in ("node", "host"))
        return Target("rack", tuple(device.name for device in rack), nodes)
    for device in topology.of_kind("router", "switch"):
        if device.name == text:
            return Target("router" if device.kind == "router" else "switch", (text,))
    try:
        lab.plan(text)
    except NoSuchNode as error:
        if endpoints.pods(lab, name=text) and all(device.name != text for device in topology.devices):
            return Target("pods", pods=select(lab, text, namespace))
        others = [device.name for device in topology.of_kind("router", "switch")]
        raise NoSuchNode(
            f"{error}. Other targets: {', '.join(others)}, a link A:B, pod/NAME, deploy/NAME, svc/NAME, a label selector"
        ) from None
    return Target("node", (text,), (text,))


def select(lab: Lab, text: str, namespace: str) -> tuple[Pod, ...]:
    """Return the running pods that a text names, at least one. A bare name means no pod of another namespace. Raises LabError."""
    pods = _pods(lab, endpoints.resolve_all(lab, text if names_pods(text) else f"pod/{text}", namespace))
    if not pods:
        raise endpoints.NoSuchEndpoint(f"the pods of {text!r} have just ended")
    return pods


def all_pods(lab: Lab) -> tuple[Pod, ...]:
    """Return the lab's running pods."""
    return _pods(lab, endpoints.pods(lab))


def namesakes(lab: Lab, known: Iterable[Pod]) -> tuple[Pod, ...]:
    """Return the running pods with the names of some pods: they themselves, and their successors in a StatefulSet."""
    names = {pod.name for pod in known}
    return _pods(lab, [each for each in endpoints.pods(lab) if f"{each.namespace}/{each.name}" in names])


def _pods(lab: Lab, running: Iterable[endpoints.Endpoint]) -> tuple[Pod, ...]:
    pods = []
    for endpoint in running:
        with suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            pods.append(_pod(lab, endpoint))
    return tuple(pods)


def merged(known: Iterable[Pod], selected: Iterable[Pod]) -> tuple[Pod, ...]:
    """Return both. A running pod stays a target though the API has forgotten it, as after an eviction."""
    pods = {(pod.uid, pod.netns): pod for pod in (*known, *selected)}.values()
    forgotten = [pod for pod in pods if not Path(pod.netns).exists()][:-MAX_ENDED_PODS]
    return tuple(pod for pod in pods if pod not in forgotten)


def _uid_and_cgroup(lab: Lab, endpoint: endpoints.Endpoint) -> tuple[str, str]:
    if rootless.lacks_cgroups():
        for sandbox in sandboxes.running(lab.layout, endpoint.node):
            if sandbox.pid == endpoint.pid:
                return sandbox.uid, ""
    groups = Path(f"/proc/{endpoint.pid}/cgroup").read_text()
    group = re.search(rf"/{lab.layout.cgroup}/(?P<path>.+/pod(?P<uid>[^/\n]+))/", groups)
    if group is None:
        raise ProcessLookupError(endpoint.pid)
    return group["uid"], group["path"]


def _pod(lab: Lab, endpoint: endpoints.Endpoint) -> Pod:
    uid, cgroup = _uid_and_cgroup(lab, endpoint)
    netns = "" if endpoint.host_network else endpoint.netns
    port = _port(netns, lab.topology.device(endpoint.node).netns) if netns else ""
    return Pod(f"{endpoint.namespace}/{endpoint.name}", endpoint.node, uid, netns, cgroup, port, endpoint.addresses)


def _port(pod_netns: str, node_netns: str | None) -> str:
    with rtnetlink.connect(pod_netns) as connection:
        interface = connection.link("eth0")
    if interface is None or interface.kind != "veth":
        return ""
    with rtnetlink.connect(node_netns) as connection:
        return next((link.name for link in connection.links() if (link.index, link.peer) == (interface.peer, interface.index)), "")
