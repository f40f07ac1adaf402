"""Probes from many sources to many destinations in parallel."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import groupby

from moorings_core.kernel import open_file_limit
from moorings_core.kernel.namespaces import is_netns
from moorings_labs import endpoints
from moorings_labs.endpoints import Endpoint
from moorings_labs.lab import Lab, LabError

from . import signature, sockets
from .destinations import BadProbe, Destination, PortSpec, check_limits, parse_port, resolve_all, split_port
from .matrix import Cell, Matrix
from .observer import observing
from .probe import Answer, Probe
from .result import Outcome
from .tracer import Analysis, places_of

MAX_PROBES = 10_000
BATCH = 128
"""Probes in flight. All their packets fit into one ring, and their sockets into one message"""


@dataclass(frozen=True, slots=True)
class _Task:
    source: Endpoint
    destination: str
    probe: Probe

    @property
    def key(self) -> tuple[str, str, str]:
        return str(self.source), self.destination, str(PortSpec(self.probe.protocol, self.probe.port))


def measure(
    lab: Lab,
    sources: str | Iterable[str] | None,
    destinations: str | Iterable[str] | None,
    ports: str | int | Iterable[str | int],
    *,
    size: int,
    family: int | None,
    timeout: float,
    namespace: str,
) -> Matrix:
    """Probe every combination once. None means all nodes, hosts and the namespace's pods. Raises LabError, OSError."""
    check_limits(size, family, timeout)
    common_ports = [parse_port(port) for port in ([ports] if isinstance(ports, str | int) else ports)]
    aliases: dict[str, set[str]] = defaultdict(set)
    senders = _senders(lab, sources, namespace, aliases)
    columns = [
        (target, port)
        for target, own_ports in _targets(lab, destinations, namespace, aliases)
        for port in own_ports or common_ports or target.ports or [PortSpec()]
    ]
    if not 0 < len(senders) * len(columns) <= MAX_PROBES:
        raise BadProbe(f"{len(senders)} sources times {len(columns)} destinations and ports: a matrix has 1 to {MAX_PROBES} probes")
    combinations = (_Task(sender, target.name, target.probe(sender, port, size, family)) for sender in senders for target, port in columns)
    tasks = list({task.key: task for task in combinations}.values())
    open_file_limit.raise_limit()
    outcomes = [outcome for start in range(0, len(tasks), BATCH) for outcome in _outcomes(lab, tasks[start : start + BATCH], timeout)]
    return Matrix(tuple(Cell(*task.key, task.probe.address, outcome) for task, outcome in zip(tasks, outcomes, strict=True)), dict(aliases))


def _everything(lab: Lab, namespace: str) -> list[Endpoint]:
    names = {plan.node.name for plan in lab.plans if plan.is_node or not plan.is_server}  # a mere server has no route to pods
    return [*(device for device in endpoints.devices(lab) if device.name in names), *endpoints.pods(lab, namespace)]


def _senders(lab: Lab, texts: str | Iterable[str] | None, namespace: str, aliases: dict[str, set[str]]) -> list[Endpoint]:
    if texts is None:
        return [endpoint for endpoint in _everything(lab, namespace) if is_netns(endpoint.netns)]
    senders = []
    for text in [texts] if isinstance(texts, str) else texts:
        for sender in endpoints.resolve_all(lab, text, namespace):
            if not is_netns(sender.netns):
                raise LabError(f"{sender} is off, so it cannot be a source: `moorings up {lab.state.name}` starts it")
            aliases[text].add(str(sender))
            senders.append(sender)
    return senders


def _targets(
    lab: Lab, texts: str | Iterable[str] | None, namespace: str, aliases: dict[str, set[str]]
) -> list[tuple[Destination, list[PortSpec]]]:
    if texts is None:
        return [(Destination(str(endpoint), endpoint.addresses), []) for endpoint in _everything(lab, namespace) if endpoint.addresses]
    targets = []
    for name, port in map(split_port, [texts] if isinstance(texts, str) else texts):
        for target in resolve_all(lab, name, namespace):
            aliases[name].add(target.name)
            targets.append((target, [parse_port(port)] if port else []))
    return targets


def _outcomes(lab: Lab, tasks: Sequence[_Task], timeout: float) -> list[Outcome]:
    """Send a batch. UDP is observed, because its silence may mean a drop, a quiet server, or a closed port beyond ICMP's rate limit."""
    patterns = {pattern for task in tasks if task.probe.protocol == "udp" for pattern in signature.patterns(task.probe)}
    places = places_of(lab, {address for task in tasks for address in (*task.source.addresses, task.probe.address)}) if patterns else []
    with ExitStack() as held, ThreadPoolExecutor(BATCH) as pool:
        groups = [(source, [task.probe for task in group]) for source, group in groupby(tasks, lambda task: task.source)]
        socks = [sock for source, probes in groups for sock in sockets.open_for(held, lab, source, probes)]
        with observing(places, lab.topology, patterns) as observation:
            answers = list(pool.map(lambda task, sock: task.probe.send(sock, timeout), tasks, socks))
        analysis = Analysis(lab, places, observation, {})

        def outcome(task: _Task, answer: Answer) -> Outcome:
            if task.probe.protocol != "udp" or answer != Answer("dropped"):
                return answer.outcome
            if observation.gaps:
                raise LabError(f"cannot tell whether UDP from {task.source} reached {task.destination}: {observation.gaps[0]}")
            return analysis.trace_of(task.source, task.destination, task.probe, answer).outcome

        return list(map(outcome, tasks, answers))
