"""`moorings fault heal`: chooses the faults to end. Healing what is healthy changes nothing."""

import asyncio
import re
from collections.abc import Collection

from moorings_core.base.terminal.progress import say
from moorings_labs import name_grammar
from moorings_labs.lab import Lab, LabError
from moorings_labs.lifecycle import lab_lifecycle
from moorings_labs.lifecycle.locks import faults_locked
from moorings_labs.name_grammar import Reference
from moorings_labs.node import node_processes

from . import cloud, injection, records, targets
from .records import FaultRecord


class NoSuchFault(LabError):
    """The lab has no record of that fault."""

    exit_code = 4


def heal_named(lab: Lab, text: str, namespace: str, kinds: Collection[str], timeout: float) -> None:
    """End the faults of a target or the one with an ID, or with "" all. Raises LabError, NotInTopology."""
    nodes = list(dict(lab.state.nodes))
    if not text or text in nodes:
        heal(lab, [text] if text else nodes, kinds, timeout)
    elif re.fullmatch(r"f\d+", text) and all(device.name != text for device in lab.topology.devices):
        heal_by_id(lab, text, kinds, timeout)
    else:
        target = _target(lab, text, namespace)
        names = {text, *target.devices, *target.links}

        def is_meant(fault: FaultRecord) -> bool:
            return _names_pods(fault, _reference(text, namespace)) if target.type == "pods" else _names(fault, names)

        if target.type == "pods" and not any(map(is_meant, records.history(lab))):
            advice = f"give -n and the target as `moorings fault list {lab.state.name} -o wide` shows them, or give the ID"
            raise NoSuchFault(f"no fault has the target {text!r} in the namespace {_reference(text, namespace).namespace}: {advice}")
        faults = injection.heal(lab, lambda fault: _is_of(fault, kinds) and is_meant(fault))
        injection.wait_until_healed(lab, faults, timeout)
        _report_remaining(lab, names, kinds)


def _target(lab: Lab, text: str, namespace: str) -> targets.Target:
    if any(fault.target == text for fault in cloud.in_effect(lab)):
        return targets.Target("cloud")
    return targets.Target("pods") if targets.names_pods(text) else targets.resolve(lab, text, namespace)


def heal_by_id(lab: Lab, fault_id: str, kinds: Collection[str], timeout: float) -> None:
    """End one fault. If it has just expired, wait for what that has started. Raises LabError."""
    record = records.find(lab, fault_id)
    if record is None:
        raise NoSuchFault(f"lab {lab.state.name} has no fault {fault_id[:40]!r}: see `moorings fault list {lab.state.name} --all`")
    if _is_of(record, kinds):
        injection.heal(lab, lambda fault: fault.id == fault_id)
        injection.wait_until_healed(lab, [record], timeout)


def heal(lab: Lab, nodes: Collection[str], kinds: Collection[str], timeout: float) -> None:
    """End the faults that name some nodes, or every fault if these are all; start nodes that are off. No kinds: all. Raises LabError."""
    is_whole_lab = set(nodes) == set(dict(lab.state.nodes))
    faults = injection.heal(lab, lambda fault: _is_of(fault, kinds) and (is_whole_lab or _names(fault, nodes)))
    started = []
    with faults_locked(lab.state.name):
        stopped = cloud.stopped_instances(lab)
        for node in (node for node in nodes if node not in stopped):
            held = {fault.kind for fault in records.active(lab) if node in (*fault.nodes, *(pod.node for pod in fault.pods))}
            if (not kinds or "kill" in kinds) and held.isdisjoint(("kill", "power-cut")) and not node_processes.pid_of(lab.layout, node):
                asyncio.run(lab_lifecycle.power_on(lab, node, timeout))
                started.append(node)
    injection.wait_until_healed(lab, faults, timeout)
    for node in started:
        asyncio.run(lab_lifecycle.wait_until_started(lab, node, timeout))
    _report_remaining(lab, nodes, kinds)


def _is_of(fault: FaultRecord, kinds: Collection[str]) -> bool:
    return not kinds or fault.kind in kinds


def _names(fault: FaultRecord, names: Collection[str]) -> bool:
    """Whether one of some names is a fault's target, its peer, or an end of its link."""
    link = (*fault.links, *fault.target.split(":")) if fault.target_type == "link" else ()
    return not {fault.target, fault.options.peer, *link}.isdisjoint(names)


def _names_pods(fault: FaultRecord, pods: Reference) -> bool:
    """Whether a fault's target or peer refers to these pods."""
    return any(_reference(text, fault.namespace) == pods for text in (fault.target, fault.options.peer))


def _reference(text: str, namespace: str) -> Reference:
    return name_grammar.parse(text, namespace) or Reference(namespace, "pod", text)


def _report_remaining(lab: Lab, names: Collection[str], kinds: Collection[str]) -> None:
    for fault in records.active(lab):
        if _is_of(fault, kinds) and not {*fault.devices, *fault.peer_devices, *fault.links}.isdisjoint(names):
            say(f"warning: {fault} has a wider target and remains active: `moorings fault heal {lab.state.name}/{fault.id}` heals it")
