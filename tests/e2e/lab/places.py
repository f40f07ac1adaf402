"""Places of a lab that tests send traffic from and to, as paths of network namespaces: pods, nodes, and a host outside.

Pods and Services are made by kubectl; only the sockets are the test's own, so that it can say size, source and don't-fragment.
"""

from __future__ import annotations

import itertools
import os
import signal
import socket
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from moorings_core.kernel.namespaces import call_in
from moorings_labs import endpoints
from moorings_labs import layout as layouts
from moorings_labs.cluster import Cluster
from moorings_labs.lab import find_lab
from moorings_labs.layout import Layout
from moorings_labs.node import node_processes
from tests.support.traffic import Echo

numbers = itertools.count()
FIRST_OUTSIDE, OUTSIDES = 241, 12
WEB = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}, labels: {{app: {app}, name: {name}}}}}
spec:
  nodeName: {node}
  tolerations: [{{operator: Exists}}]   # a busy machine's agent may start again so slowly that its node counts as lost
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sh, -c, "mkdir /www && hostname > /www/name && exec httpd -f -p 8080 -h /www"]
    ports: [{{containerPort: 8080, name: web}}]
    readinessProbe: {{httpGet: {{path: /name, port: web}}, periodSeconds: 1, timeoutSeconds: 10}}
---
"""


@dataclass(frozen=True)
class Place:
    """Somewhere with a network: the path of its namespace, its address."""

    name: str
    netns: str
    address: str
    source: str | endpoints.Endpoint
    """for `lab.load`"""


def layout(lab: Cluster) -> Layout:
    """Return the names and addresses of a lab."""
    state = layouts.load(lab.name)
    assert state is not None
    return Layout(state.name, state.number)


def web(app: str, **nodes: str) -> str:
    """Return manifests of web servers that tell their name, by name and node."""
    return "".join(WEB.format(app=app, name=name.replace("_", "-"), node=node) for name, node in nodes.items())


def pods(lab: Cluster, namespace: str, *names: str) -> list[Place]:
    """Wait until pods are ready and return where they are."""
    lab.wait_ready(*names, namespace=namespace)
    state = find_lab(lab.name)
    sandboxes = [endpoints.resolve(state, f"pod/{name}", namespace) for name in names]
    return [Place(pod.name, f"/proc/{pod.pid}/ns/net", lab.pod_ip(pod.name, namespace), str(pod)) for pod in sandboxes]


def node(lab: Cluster, name: str) -> Place:
    """Return a node's place."""
    state = layouts.load(lab.name)
    assert state is not None
    return Place(name, f"/run/netns/{layout(lab).namespace(name)}", dict(state.nodes)[name], name)


@contextmanager
def outside(lab: Cluster) -> Iterator[Place]:
    """A machine on the lab's switch that is no node and knows nothing of pods and Services."""
    place, number = layout(lab), next(numbers)
    name, port = f"moor-out{os.getpid()}-{number}", f"x{os.getpid() % 10**7}-{number}"
    address = place.address(FIRST_OUTSIDE + (os.getpid() + number) % OUTSIDES)
    _ip("netns", "add", name)
    try:
        _ip("-n", place.switch, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", name)
        _ip("-n", place.switch, "link", "set", port, "master", "br0", "up")
        # The same address has always the same MAC: nodes may still know it from an earlier test.
        _ip("-n", name, "link", "set", "eth0", "address", f"02:00:00:00:00:{int(address.rpartition('.')[2]):02x}")
        _ip("-n", name, "address", "add", f"{address}/24", "dev", "eth0")
        _ip("-n", name, "link", "set", "lo", "up")
        _ip("-n", name, "link", "set", "eth0", "up")
        netns = f"/run/netns/{name}"
        yield Place("outside", netns, address, endpoints.Endpoint("outside", "host", netns, "outside", (address,)))
    finally:
        _ip("netns", "delete", name)


@contextmanager
def echoing(places: Sequence[Place], port: int = 7777) -> Iterator[None]:
    """Echo servers in places, which answer by their names."""
    with ExitStack() as stack:
        for place in places:
            stack.callback(Echo(place.netns, port, name=place.name).close)
        yield


class UdpClient:
    """A client that keeps its port, so that the kernel takes all its questions for one flow."""

    def __init__(self, place: Place, target: tuple[str, int]) -> None:
        self._socket: socket.socket = call_in(place.netns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        self._socket.settimeout(0.5)
        self._target = target

    def ask(self) -> str:
        """Return the name of the echo server that answers now, "" when none does."""
        try:
            self._socket.sendto(b"hello", self._target)
            return self._socket.recv(100).split(b" ")[0].decode().partition("/")[2]
        except OSError:
            return ""

    def close(self) -> None:
        """Give the port back."""
        self._socket.close()


def _ip(*words: str) -> None:
    subprocess.run(["ip", *words], check=True, timeout=10)


def kill_agent(lab, node: str) -> None:
    """Kill -9 the agent of a node and wait until another has taken its place."""
    killed = agent_pid(lab, node)
    os.kill(killed, signal.SIGKILL)
    lab.wait_for(f"a new agent on {node}", lambda: agent_pid(lab, node) != killed, timeout=60)


def agent_pid(lab, node: str) -> int:
    """Return the machine's id of a node's agent, once it runs."""
    return program_pid(lab, node, "agent")


def program_pid(lab, node: str, program: str) -> int:
    """Return the machine's id of a node's server, agent or containerd, once it runs.

    A search of all command lines won't do: the shell that starts a program, and each child until its exec, show the same words.
    """
    place = layout(lab)
    return lab.wait_for(f"the {program} of {node}", lambda: node_processes.program_of(place, node, program), timeout=60)
