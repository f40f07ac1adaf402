"""The health checks of load balancers. They leave the router with the cloud's source address, and pass the machine's firewall."""

import http.client
import socket
import string
import struct
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from ipaddress import IPv4Address
from urllib.parse import quote

from moorings_core.kernel.namespaces import enter
from moorings_labs.layout import Layout
from moorings_labs.networking.network import NETNS
from moorings_labs.topology.model import BRIDGE

from . import gateway
from .cloud_state import Probe

ANSWER_SECONDS = 2.0
FAILURES = 2
"""In a row, after which a machine gets no new connections"""
THREADS = 32


class HealthChecks:
    """results: whether each machine counts as healthy. A new one does not until it has answered."""

    def __init__(self, layout: Layout) -> None:
        self.results: dict[Probe, bool] = {}
        self._layout = layout
        self._failures: dict[Probe, int] = {}
        self._routed: set[str] = set()
        self._threads = ThreadPoolExecutor(THREADS, initializer=enter, initargs=(str(NETNS / layout.switch),))

    @property
    def healthy(self) -> set[Probe]:
        """The checks that pass."""
        return {probe for probe, is_healthy in self.results.items() if is_healthy}

    def run(self, probes: Collection[Probe]) -> None:
        """Send each probe once. Raises NetworkError."""
        for machine in {probe.machine for probe in probes} - self._routed:
            self._route_to(machine)
        answers = zip(probes, self._threads.map(_passes, probes), strict=True)
        self._failures = {probe: 0 if has_passed else self._failures.get(probe, FAILURES) + 1 for probe, has_passed in answers}
        self.results = {probe: failures < FAILURES for probe, failures in self._failures.items()}

    def close(self) -> None:
        """End the threads."""
        self._threads.shutdown()

    def _route_to(self, machine: str) -> None:
        """A probe of a passthrough balancer has the balancer's address, so its mark chooses the machine."""
        mark = int(IPv4Address(machine))
        lines = [f"route replace default via {machine} dev {BRIDGE} onlink table {mark}"]
        if not gateway.run(self._layout, "ip", "rule", "show", "table", str(mark)):
            lines.append(f"rule add fwmark {mark} table {mark}")
        gateway.batch(self._layout, lines)
        self._routed.add(machine)


def _passes(probe: Probe) -> bool:
    with socket.socket() as connection:
        try:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, struct.pack("I", int(IPv4Address(probe.machine))))
            connection.settimeout(ANSWER_SECONDS)
            connection.bind((probe.source, 0))
            connection.connect((probe.destination, probe.port))
            if probe.path:
                client = http.client.HTTPConnection(probe.destination)
                client.sock = connection
                client.request("GET", quote(probe.path, safe=string.punctuation))
                with client.getresponse() as response:
                    return response.status == 200
        except (OSError, http.client.HTTPException):
            return False
    return True
