"""The life of a fault: injecting, active, healing, ended.

Each change holds the faults' lock from its first record to its last. A process that locks and finds a fault in between knows that the
change was interrupted, and heals it.
"""

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from moorings_core.base.terminal.progress import say
from moorings_core.ports.errors import MooringsError
from moorings_labs.lab import Lab, LabError
from moorings_labs.lifecycle import convergence, running_release
from moorings_labs.lifecycle.locks import faults_locked
from moorings_labs.node import node_processes

from . import keeper_process, kinds, planning, records
from .kind import APPLICATION
from .processes import FaultError
from .records import FaultRecord

MAX_ACTIVE = 200
HEAL_SECONDS = 60.0
ROUTING_SECONDS = 30.0


def inject(lab: Lab, request: planning.Request) -> FaultRecord:
    """Return a fault once it is in effect; its duration begins then. Raises MooringsError, OSError."""
    running_release.require_supported(lab)
    sweep(lab, timeout=0)
    fault = planning.plan(lab, request)
    kind = kinds.of(fault)
    with faults_locked(lab.state.name):
        others = _others(lab, fault)
        if len(others) >= MAX_ACTIVE:
            raise FaultError(f"a lab has at most {MAX_ACTIVE} active faults: see `moorings fault list {lab.state.name}`, and heal some")
        fault = kind.prepare(lab, replace(fault, id=records.next_id(lab), started=time.time()), others)
        keeper_process.ensure(lab.layout)
        if fault.options.every:
            keeper_process.wait_until_ready(lab.layout)
        fault = records.save(lab, replace(fault, counters=kind.counters(lab, fault)))
        try:
            hits = kind.apply(lab, fault, others) or 0
        except BaseException as error:
            _end(lab, fault, f"failed: {error}" if isinstance(error, Exception) else "interrupted")
            raise
        expires = time.time() + request.duration if request.duration else None
        next_switch = time.time() + fault.options.every / 2 if fault.options.every else 0
        fault = records.save(lab, replace(fault, phase="active", hits=hits, expires=expires, next_switch=next_switch))
        if others or not kind.is_network:
            _settle(lab)
    return fault


def heal(lab: Lab, is_chosen: Callable[[FaultRecord], bool]) -> list[FaultRecord]:
    """End some faults, the newest first, and return them. Raises LabError after it has tried all."""
    with faults_locked(lab.state.name):
        faults = [_end(lab, fault, due(lab, fault) or "healed") for fault in reversed(_active(lab)) if is_chosen(fault)]
        _settle(lab)
    _require_ended(faults)
    return faults


def wait_until_healed(lab: Lab, faults: Sequence[FaultRecord], timeout: float) -> None:
    """Wait for the routes, nodes and programs that the end of some faults brings back. Raises LabError."""
    if _cuts_bgp(lab, faults) and not _cuts_bgp(lab, records.active(lab)):
        convergence.of_sessions(lab, timeout)
        try:
            asyncio.run(convergence.of_subnets(lab, min(timeout, ROUTING_SECONDS)))
        except LabError as error:  # the fault is healed; the test itself may have stopped a bird or a session
            say(f"warning: {error}")
    for fault in faults:
        kinds.of(fault).wait_until_healed(lab, _without_removed_nodes(lab, fault), timeout)


def sweep(lab: Lab, timeout: float = HEAL_SECONDS) -> None:
    """End the faults that are due, and replace a keeper that was killed. With a timeout, wait until they are healed. Raises LabError."""
    if not records.active(lab):
        return
    with faults_locked(lab.state.name):
        faults = _settle(lab)
    if timeout:
        _require_ended(faults)
        wait_until_healed(lab, faults, timeout)


def maintain(lab: Lab) -> None:
    """End what is due; count and maintain the rest. For the keeper."""
    with faults_locked(lab.state.name):
        _end_due(lab)
        for fault in _active(lab):
            _maintain(lab, fault)


def switch(lab: Lab, fault_id: str) -> None:
    """Switch a flapping fault off or on. A late switch shortens the next phase by at most half. For the keeper."""
    with faults_locked(lab.state.name):
        fault = records.find(lab, fault_id)
        if fault is None or fault.phase != "active":
            return
        kind = kinds.of(fault)
        others = _others(lab, fault)
        try:
            if fault.is_paused:
                counters = kind.counters(lab, fault)
                hits = kind.apply(lab, fault, others) or 0
                fault = replace(fault, counters=counters, hits=fault.hits + hits, is_paused=False)
            else:
                fault = replace(current(lab, fault), is_paused=True)
                kind.heal(lab, fault, others)
        except (MooringsError, OSError) as error:
            fault = replace(fault, problem=str(error) or repr(error))
        phase = fault.options.every / 2
        records.save(lab, replace(fault, next_switch=max(fault.next_switch + phase, time.time() + phase / 2)))
        for other in others:
            if other.kind == fault.kind:  # this fault may replace it
                _maintain(lab, other)


def current(lab: Lab, fault: FaultRecord) -> FaultRecord:
    """Return a fault with its hits until now. Takes no lock and writes nothing."""
    if fault.phase != "active" or fault.is_paused:
        return fault
    with suppress(MooringsError, OSError):  # it is being healed, or its node powered off
        counters = kinds.of(fault).counters(lab, fault)
        former = {name: count for name, count in fault.counters.items() if count <= counters.get(name, 0)}
        growth = {name: count - former.get(name, 0) for name, count in counters.items()}
        of_application = sum(count for name, count in growth.items() if name.startswith(APPLICATION))
        hits = fault.hits + sum(growth.values()) - of_application
        return replace(fault, hits=hits, application_hits=fault.application_hits + of_application, counters=counters)
    return fault


def due(lab: Lab, fault: FaultRecord) -> str:
    """Return why a fault has to end, or ""."""
    if fault.phase != "active":
        return fault.reason or "interrupted"
    if fault.expires is not None and fault.expires <= time.time():
        return "expired"
    if fault.owner and not node_processes.pid_with(fault.owner):
        return "owner ended"
    if fault.boots and not any(map(node_processes.pid_with, fault.boots.values())):
        return "powered off"
    return "over" if kinds.of(fault).is_over(lab, _without_removed_nodes(lab, fault)) else ""


def _cuts_bgp(lab: Lab, faults: Iterable[FaultRecord]) -> bool:
    """Whether one of some faults drops packets on a link of a BGP router, and so may cost it routes."""
    topology = lab.topology
    links = {link.name for router in topology.of_kind("router") if router.asn for link in topology.links_of(router.name)}
    return any(fault.kind in ("partition", "loss", "reject", "reset", "link-down") and links.intersection(fault.links) for fault in faults)


def _settle(lab: Lab) -> list[FaultRecord]:
    """One fault may end or replace another, or bring back the links that it acts on."""
    ended = _end_due(lab)
    for fault in _active(lab):
        keeper_process.ensure(lab.layout)
        if kinds.of(fault).is_network:
            _maintain(lab, fault)
    return ended


def _end_due(lab: Lab) -> list[FaultRecord]:
    return [_end(lab, fault, reason) for fault in reversed(_active(lab)) if (reason := due(lab, fault))]


def _end(lab: Lab, fault: FaultRecord, reason: str) -> FaultRecord:
    """A fault that can't be healed stays, with its problem, and the keeper tries again."""
    fault = records.save(lab, replace(current(lab, fault), phase="healing", reason=reason))
    try:
        kinds.of(fault).heal(lab, fault, _others(lab, fault))
    except (MooringsError, OSError) as error:
        return records.save(lab, replace(fault, problem=str(error) or repr(error)))
    return records.save(lab, replace(fault, phase="ended", ended=time.time(), problem=""))


def _maintain(lab: Lab, fault: FaultRecord) -> None:
    if fault.phase != "active" or fault.is_paused:
        return
    update = replace(current(lab, fault), problem="")
    try:
        update = kinds.of(fault).maintain(lab, update, _others(lab, fault))
    except (MooringsError, OSError) as error:
        update = replace(update, problem=str(error) or repr(error))
    if update != fault:
        records.save(lab, update)


def _require_ended(faults: Iterable[FaultRecord]) -> None:
    if problems := [f"{fault} is not healed: {fault.problem}" for fault in faults if fault.phase != "ended"]:
        raise LabError("\n".join(problems))


def _active(lab: Lab) -> list[FaultRecord]:
    return [_without_removed_nodes(lab, fault) for fault in records.active(lab)]


def _others(lab: Lab, fault: FaultRecord) -> list[FaultRecord]:
    return [other for other in _active(lab) if other.id != fault.id and other.phase == "active" and not other.is_paused]


def _without_removed_nodes(lab: Lab, fault: FaultRecord) -> FaultRecord:
    return replace(fault, nodes=tuple(node for node in fault.nodes if node in dict(lab.state.nodes)))
