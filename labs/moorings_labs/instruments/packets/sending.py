"""Crafted packets from a node, host, router or pod."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import chain, islice

from scapy.packet import Packet

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import call_in
from moorings_labs import journal
from moorings_labs.instruments import names, sources
from moorings_labs.instruments.errors import BadArgument, require_range
from moorings_labs.lab import Lab

from . import exchange, notation
from .addressing import Addressing
from .exchange import Probe

MAX_PACKETS = 4096
MAX_SECONDS = 60


class Answers(list[Packet]):
    """The result of `Cluster.send`, which lists the first answer to each packet that got one, in the order of the packets."""

    def __init__(self, probes: Sequence[Probe]) -> None:
        super().__init__(probe.answer for probe in probes if probe.answer is not None)
        self.pairs = [(probe.packet, probe.answer) for probe in probes]
        """Each packet as it was sent, with its answer or None."""
        self.unanswered = [probe.packet for probe in probes if probe.answer is None]
        """The packets that got no answer."""


def send(
    lab: Lab, source: str, packets: Packet | str | Iterable[Packet | str], *, timeout: float, interface: str, namespace: str
) -> Answers:
    """See `Cluster.send`. Raises InstrumentError, LabError."""
    require_range("timeout", timeout, 0, MAX_SECONDS)
    endpoint = sources.resolve(lab, source, namespace)

    def resolve(name: str, version: int) -> str:
        return names.address_of(lab, endpoint, name, namespace, version=version)

    items = [packets] if isinstance(packets, Packet | str) else islice(packets, MAX_PACKETS + 1)
    templates = [notation.parse(item, resolve) if isinstance(item, str) else item for item in items]
    answers = call_in(endpoint.netns, lambda: _send_here(templates, timeout, interface))
    journal.append(lab.layout, "send", f"{endpoint}: {answers.pairs[0][0].summary()}; {len(answers.pairs)} sent, {len(answers)} answered")
    return answers


def _send_here(templates: Sequence[Packet], timeout: float, interface: str) -> Answers:
    if not all(isinstance(template, Packet) for template in templates):
        raise BadArgument("a packet must be a scapy object, or text in scapy's notation; for bytes write Ether(data) or IP(data)")
    packets = list(islice(chain.from_iterable(templates), MAX_PACKETS + 1))  # a field with a list or a range stands for several
    if not 0 < len(packets) <= MAX_PACKETS:
        raise BadArgument(f"one call sends 1 to {MAX_PACKETS} packets")
    with rtnetlink.connect() as connection:
        addressing = Addressing(connection, interface)
        probes = [addressing.probe(packet.copy()) for packet in packets]
    exchange.run(probes, timeout)
    return Answers(probes)
