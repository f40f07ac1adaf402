"""`delay`, `rate` and `mtu`: each direction of a wire has its own properties, combined with the newest fault of each of these kinds."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import reduce

from moorings_core.config import link_properties, topology_checks
from moorings_core.ports.links import LinkProperties
from moorings_labs.lab import Lab
from moorings_labs.links import shaper
from moorings_labs.links.ends import End, LinkGone
from moorings_labs.topology.model import Topology

from . import selection, tables, wires
from .processes import FaultError
from .records import FaultRecord, Options
from .wires import NetworkKind, Wire


class Shaping(NetworkKind):
    """Holds packets back."""

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse wrong values, and the link to the machine."""
        if properties_of(fault.options).is_shaped and (reason := shaper.missing()):
            raise FaultError(f"this machine has no {fault.kind}: {reason}")
        for wire in wires.of(lab.topology, fault):
            if not (wire.inner.netns and wire.outer.netns):
                raise FaultError(f"the link {wire.link} ends on this machine, and can't have a fault `{fault.kind}`: name other links")
        return super().prepare(lab, fault, others)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int | None:
        """Shape the fault's directions. Its rules only count, and keep the `ebpf` proxy from taking its short cut."""
        if not fault.options.mtu:
            tables.write(lab, fault, selection.plan(lab, fault))
        _shape(lab, fault, sorted([*others, fault], key=lambda record: record.number))
        return None

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return the packets of each direction."""
        links = shaper.Shaper(lab.layout.run)
        directions = [ends for wire, ends in _directions(lab.topology, fault) if wire.exists()]
        hits = {str(sender): links.counters(sender, receiver).packets for sender, receiver in directions}
        return hits | tables.counters(lab, fault, with_hits=False)

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Shape the fault's directions without it."""
        _shape(lab, fault, others)
        tables.delete(lab, fault)


class Mtu(Shaping):
    """Lowers the MTU of both ends. A switch drops larger frames silently; a router answers with ICMP."""

    unit = "links"

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse an MTU that is no fault, or would remove addresses."""
        least = topology_checks.IPV6_MTU if lab.config.has_lab_ipv6 else link_properties.MIN_MTU
        for wire in filter(Wire.exists, wires.of(lab.topology, fault)):
            present = wire.port.require().mtu
            if not least <= fault.options.mtu < present:
                raise FaultError(
                    f"--mtu {fault.options.mtu}: expected at least {least}, and less than the {present} of {wire.link or 'a pod'}"
                )
        return super().prepare(lab, fault, others)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return how many links had a larger MTU."""
        ports = [wire.port.find() for wire in wires.of(lab.topology, fault)]
        super().apply(lab, fault, others)
        return sum(port.mtu > fault.options.mtu for port in ports if port)

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """No counter has the frames that a bridge finds too large."""
        return {}


def properties_of(options: Options) -> LinkProperties:
    """Return what a fault's options ask for. Raises FaultError."""
    try:
        properties = LinkProperties(
            mtu=options.mtu,
            rate=link_properties.parse_rate(options.rate) if options.rate else 0,
            delay=link_properties.parse_delay(options.delay or "0"),
            jitter=link_properties.parse_delay(options.jitter or "0"),
        )
    except ValueError as error:
        raise FaultError(f"{'--rate' if options.rate else '--delay, --jitter'}: {error}") from None
    if properties.jitter > min(properties.delay, link_properties.MAX_JITTER):
        raise FaultError(f"--jitter {options.jitter}: expected at most the delay, and at most {link_properties.MAX_JITTER}s")
    if properties == LinkProperties():
        raise FaultError("expected a delay or rate above 0")
    return properties


def _directions(topology: Topology, fault: FaultRecord) -> Iterator[tuple[Wire, tuple[End, End]]]:
    return ((wire, ends) for wire in wires.of(topology, fault) for ends in wire.directions(one_way=fault.options.one_way))


def _shape(lab: Lab, fault: FaultRecord, faults: Sequence[FaultRecord]) -> None:
    topology = lab.topology
    links = shaper.Shaper(lab.layout.run)
    newest: dict[tuple[End, End], dict[str, LinkProperties]] = {}
    for record in faults:
        if record.kind in KINDS and not record.options.is_narrow:
            for _, ends in _directions(topology, record):
                newest.setdefault(ends, {})[record.kind] = properties_of(record.options)
    for wire, ends in _directions(topology, fault):
        if wire.exists():
            with suppress(LinkGone):
                links.apply(*ends, reduce(LinkProperties.combined, newest.get(ends, {}).values(), LinkProperties()), layer="faults")
        elif not wire.port.find():  # else a new pod has a port of that name
            links.apply(*ends, LinkProperties(), layer="faults")


KINDS = {"delay": Shaping(), "rate": Shaping(), "mtu": Mtu()}
