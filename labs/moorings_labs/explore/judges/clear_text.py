"""Nothing is in clear text under `wireguard`: no packet for a pod crosses a switch, bare or in VXLAN."""

import time
from ipaddress import ip_network

from moorings_core.client.resources import NODES
from moorings_core.ports.network import ACCEPTS
from moorings_core.ports.objects import annotation_of
from moorings_labs.access import api_objects
from moorings_labs.explore.excuses import Subject
from moorings_labs.explore.range_swaps import POD_RANGES
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.steps import Round
from moorings_labs.explore.verdicts import Violation
from moorings_labs.instruments.captures.capture import Capture

from .judge import Judge

VXLAN = "udp dst port 8472 or udp dst port 4789"
MAX_SWITCHES = 4
MAX_PACKETS = 10


class ClearText(Judge):
    """It leaves out the rounds for which docs/reference/network.md, "When WireGuard sends in clear text", promises nothing."""

    promise = "nothing is in clear text under wireguard"

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._captures: list[Capture] = []

    def begin(self, steps: Round) -> None:
        """Listen if all nodes are protected throughout the round."""
        lab = self.stage.lab
        nodes = [node for node in api_objects.list_of(lab, NODES) if annotation_of(node, ACCEPTS)]
        is_protected = nodes and all(annotation_of(node, ACCEPTS) == "wireguard" for node in nodes)
        if not is_protected or any(step.kind == "swap-network" for step in steps):
            self.stop()
        elif not self._captures:
            expression = " or ".join([*map(_bound_for, (*self.stage.config.network.pod_cidrs, *POD_RANGES)), VXLAN])
            for switch in lab.topology.of_kind("switch")[:MAX_SWITCHES]:
                self._captures.append(self.stage.cluster.capture(switch.name, expression, count=MAX_PACKETS))

    def watch(self) -> None:
        """Look for a packet."""
        packet = next((capture[0] for capture in self._captures if len(capture)), None)
        if packet is None:
            return
        if not self.stage.excuses.explain(Subject.RULES, float(packet.time), time.time()):
            raise Violation(self.promise, f"on {packet.sniffed_on}: {packet.summary()}", is_certain=True)
        self.stop()

    def stop(self) -> None:
        """End the captures."""
        while self._captures:
            self._captures.pop().stop()


def _bound_for(cidr: str) -> str:
    """A bare `dst net` also matches ARP (pcap-filter(7)), by which a node checks the neighbours that `underlay` has left."""
    protocol = "ip6" if ip_network(cidr).version == 6 else "ip"
    return f"{protocol} dst net {cidr}"
