"""Sends a probe under observation, and puts its trace together."""

import errno
import os
from collections.abc import Collection, Mapping
from contextlib import ExitStack
from dataclasses import replace

from moorings_core.client.resources import NODES, SERVICES
from moorings_core.client.tracing.explanation import GATEWAY_ADVICE
from moorings_core.client.tracing.inventory import Inventory, cluster_ips, external_addresses
from moorings_core.kernel import drop_reasons
from moorings_labs import endpoints
from moorings_labs.access import api_objects
from moorings_labs.endpoints import Endpoint
from moorings_labs.lab import Lab, LabError

from . import destinations, signature, sockets
from .diagnosis import TOO_BIG, Diagnosis
from .journey import Leg, hops_of, leg_of
from .network_state import NetworkState
from .observer import Observation, observing
from .packets import with_port
from .probe import Answer, Probe
from .result import Drop, Hop, Outcome, Trace
from .rule_causes import RuleCauses

ADVICE_SECONDS = 2
MAX_PODS = 512
"""Observed at once; each takes 1 MiB"""


def trace(
    lab: Lab,
    source: str,
    destination: str,
    *,
    protocol: str,
    size: int,
    family: int | None,
    timeout: float,
    namespace: str,
    source_address: str = "",
) -> Trace:
    """Follow one packet to DESTINATION[:PORT], and its reply. Raises LabError, OSError."""
    destinations.check_limits(size, family, timeout)
    name, port_text = destinations.split_port(destination)
    port = destinations.parse_port("/".join(filter(None, (protocol, port_text))))
    sender = endpoints.resolve(lab, source, namespace)
    target = destinations.resolve_all(lab, name, namespace)[0]
    probe = target.probe(sender, port, size, family)
    places = places_of(lab, {*sender.addresses, probe.address})
    with ExitStack() as held:
        [sock] = sockets.open_for(held, lab, sender, [probe])
        if source_address:
            sock.bind((source_address, 0))
        with observing(places, lab.topology, signature.patterns(probe)) as observation, drop_reasons.recording() as reasons:
            answer = probe.send(sock, timeout)
        result = Analysis(lab, places, observation, reasons).trace_of(sender, target.name, probe, answer)
    return replace(result, notes=(*result.notes, GATEWAY_ADVICE)) if _has_reached_gateway(lab, result) else result


def _has_reached_gateway(lab: Lab, result: Trace) -> bool:
    last = result.hops[-1]
    if not result or last.device not in dict(lab.state.nodes) or lab.config.gateway.backend == "none":
        return False
    try:
        nodes = api_objects.list_of(lab, NODES, timeout=ADVICE_SECONDS)
        services = api_objects.list_of(lab, SERVICES, timeout=ADVICE_SECONDS)
    except LabError:  # packets are traced without the API too
        return False
    node_ports = Inventory((), nodes, (), ()).gateway_ports(last.device)
    # A node's interfaces show a packet for the node itself as it was before NAT.
    balanced = {
        with_port(address, port["port"])
        for service in services
        for port in service["spec"].get("ports", ())
        if str(port["targetPort"]) in node_ports
        for address in (*cluster_ips(service), *external_addresses(service))
    }
    return last.destination in balanced or destinations.split_port(last.destination)[1] in node_ports


def places_of(lab: Lab, addresses: Collection[str]) -> list[Endpoint]:
    """Return what to observe. NAT may lead to any pod; if there are too many, those with the addresses go first."""
    pods = [pod for pod in endpoints.pods(lab) if not pod.host_network]
    pods.sort(key=lambda pod: set(pod.addresses).isdisjoint(addresses))
    return [*endpoints.devices(lab), *pods[:MAX_PODS]]


class Analysis:
    """Explains the probes of one observation."""

    def __init__(self, lab: Lab, places: list[Endpoint], observation: Observation, kernel_reasons: Mapping[int, str]) -> None:
        self._observation = observation
        self._network = NetworkState(lab.topology, places)
        self._rules = RuleCauses(lab, self._network)
        self._diagnosis = Diagnosis(self._network, self._rules, kernel_reasons)

    def trace_of(self, sender: Endpoint, destination: str, probe: Probe, answer: Answer) -> Trace:
        """Return the trace of one probe."""
        origin = self._network.places.get(sender.node if sender.host_network else str(sender), sender)
        packets = [*(sighting.packet for sighting in self._observation.sightings), *(hit.packet for hit in self._observation.hits)]
        tests = signature.Signature(probe, packets, follows_data=bool(answer.data_size))
        request, reply, error = (
            leg_of(self._observation, test, self._network) for test in (tests.is_request, tests.is_reply, tests.is_error)
        )
        drop = None if answer.outcome == "reached" else self._drop(origin, probe, answer, request, reply, error)
        outcome: Outcome = "reached" if drop is None else "refused" if drop.cause == "closed-port" else answer.outcome
        response = reply if reply.sightings else error
        start = min((leg.sightings[0].frame.nanoseconds for leg in (request, response) if leg.sightings), default=0)
        hops = hops_of(request, self._network, start, self._rules.permissions)
        hops = hops or [Hop(str(origin), 0, (), "", with_port(probe.address, probe.port), probe.size, ("seen on no interface",))]
        reply_hops = hops_of(response, self._network, start, self._rules.permissions)
        notes = [*_probe_notes(origin, probe, answer, request), *self._outcome_notes(answer, drop, error)]
        notes += [*self._observation.gaps, *self._rules.gaps]
        return Trace(
            str(sender), with_port(destination, probe.port), probe.protocol, outcome, tuple(hops), tuple(reply_hops), drop, tuple(notes)
        )

    def _drop(self, origin: Endpoint, probe: Probe, answer: Answer, request: Leg, reply: Leg, error: Leg) -> Drop | None:
        """Return why no answer came; None for UDP that a socket has taken in silence."""
        if not request.sightings:
            unknown = Drop(str(origin), "unknown", f"it was not sent: {os.strerror(answer.error or errno.ETIMEDOUT)}")
            size = answer.data_size if probe.protocol == "tcp" else probe.size
            return self._diagnosis.unsent(origin, request, probe.address, size) or unknown
        last = request.sightings[-1]
        responses = [*(sighting.packet for sighting in (*reply.sightings, *error.sightings)), *(hit.packet for hit in reply.hits)]
        drop = self._diagnosis.end_of(request, responses[0] if responses else None)
        if drop and not (drop.cause in ("closed-port", "left-lab") and reply.sightings and answer.outcome == "dropped"):
            return drop
        if answer.error == errno.ECONNRESET:
            return Drop(str(last.place), "closed-port", "the server accepted the connection, but closed it without reading the data")
        if reply.sightings:
            late = Drop(str(reply.sightings[-1].place), "unknown", "the reply arrived, but the socket did not get it in time")
            return replace(self._diagnosis.end_of(reply) or late, is_reply=True)
        if probe.protocol == "udp" and not reply.hits:
            return None
        if drop := self._diagnosis.unsent(last.place, reply, last.packet.source_ip, 0):
            return replace(drop, is_reply=True)
        return Drop(str(last.place), "unknown", "it arrived, and no reply was sent in time")

    def _outcome_notes(self, answer: Answer, drop: Drop | None, error: Leg) -> list[str]:
        notes = []
        if drop is None and answer.outcome != "reached":
            notes.append("it arrived at a bound socket, which did not reply")
        if drop is None and error.sightings:
            notes.append(f"{error.sightings[0].place} first answered with {error.sightings[0].packet}")
        if drop and error.sightings and not answer.error and (error_drop := self._diagnosis.end_of(error)):
            notes.append(f"the ICMP error was dropped {error_drop}")
        if drop and TOO_BIG in drop.reason and not error.sightings and not answer.error:
            hits = [hit for hit in self._observation.hits if str(hit.place) == drop.device and hit.packet.error == "too big"]
            error_drop = self._rules.drop_in(hits)
            notes.append(f"the ICMP error was dropped {error_drop}" if error_drop else "no ICMP error was sent: this is an MTU black hole")
        if drop and drop.cause != "fault" and self._rules.faults:
            notes.append(f"active faults: {', '.join(map(str, self._rules.faults))}")
        return notes


def _probe_notes(origin: Endpoint, probe: Probe, answer: Answer, request: Leg) -> list[str]:
    notes = []
    packets = [*(hit.packet for hit in request.hits_at(origin)), *(sighting.packet for sighting in request.sightings)]
    if packets and packets[0].destination != with_port(probe.address, probe.port):
        notes.append(f"the socket was connected to {packets[0].destination} instead of {with_port(probe.address, probe.port)}, as by eBPF")
    if 0 < answer.data_size < probe.size:
        notes.append(f"TCP sent {answer.data_size} bytes instead of {probe.size}: the connection's MSS allows no more")
    if request.transmissions > 1:
        notes.append(f"TCP sent it {request.transmissions} times; shown is the attempt that came furthest")
    return notes
