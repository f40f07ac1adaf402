"""All simulated nodes of a cluster file: one watch of Nodes, one of pods, and what acts on their changes."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from moorings_core.base.supervise import run_all
from moorings_core.client.events import EventRecorder
from moorings_core.client.http import HttpClient
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, NODES, PODS
from moorings_core.ports.client import Client, Update, Write
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Key, Object, key_of, name_of, status_of, uid_of
from moorings_core.ports.simulation import SIMULATED
from moorings_core.ports.timestamps import unix_stamp

from .addresses import NodeAddresses
from .driver import Driver, Step
from .kinds import Kinds
from .leases import Leases, period_of
from .node_objects import with_ready
from .other_kinds import OtherKinds
from .outages import reach
from .pod_rules import ENDED, PodRules
from .pod_status import is_true
from .registration import Registration
from .routing import Router
from .stage_loading import load_stages

if TYPE_CHECKING:
    from .stages.lifecycle import StagedLifecycle
    from .stages.stage import Stage

PAGE = 500


@dataclass(slots=True)
class _Host:
    """What is known of a node's name. addresses: None until its Node is seen, and for a node that is not ours."""

    pods: set[Key] = field(default_factory=set)
    addresses: NodeAddresses | None = None
    reachable: bool = False


async def simulate(client: Client, config: ClusterConfig, https: HttpClient | None = None) -> None:
    """Simulate the nodes of a cluster file until cancelled, taking over nodes and pods as they are. Raises StageError.

    https: for what stages can't do in process (see `routing`).
    """
    stages = await asyncio.to_thread(load_stages, config.lab.simulation.stages)
    await Simulator(client, config, stages, https).run()


class Simulator:
    """One run of a simulation."""

    def __init__(self, client: Client, config: ClusterConfig, stages: Sequence[Stage], https: HttpClient | None) -> None:
        self._simulation, self._events = config.lab.simulation, EventRecorder(client, "simulated-kubelet")
        self._nodes = Informer(client, NODES, labels=SIMULATED, page=PAGE)
        self._pods = Informer(client, PODS, fields="spec.nodeName!=", page=PAGE)
        self._hosts: dict[str, _Host] = {}
        self._router, self._kinds = Router(client, https), Kinds()
        staged = self._staged(stages) if stages else {}
        self._of_pods = staged.get(PODS.kind) or PodRules(self._simulation.pods, self._addresses)
        self._of_nodes = staged.get(NODES.kind) or _stay_ready
        self._registration = Registration(client, config, self._nodes.items, ready=NODES.kind not in staged)
        self._leases = Leases(client, period_of(config))
        self._pod_driver = Driver(self._router if stages else client, self._pods.items, self._pod_step, self._failed)
        self._node_driver = Driver(self._router if stages else client, self._nodes.items, self._node_step, self._failed)
        self._outage_driver = Driver(client, self._nodes.items, self._outage_step, self._failed)
        self._other_kinds = OtherKinds(self._router, [staged[kind] for kind in staged.keys() - {PODS.kind, NODES.kind}], self._failed)
        self._definitions = [self._watch_definitions(client)] if any(stage.needs_definitions() for stage in stages) else []

    async def run(self) -> None:
        """Work until cancelled. Nothing is written before all pods are known: they have addresses."""
        self._nodes.on_change(self._node_changed)
        self._pods.on_change(self._pod_changed)
        async with asyncio.TaskGroup() as tasks:
            for informer in (self._nodes, self._pods, *self._definitions):
                tasks.create_task(informer.run())
                await informer.synced(math.inf)
            drivers = {"pods": self._pod_driver.run, "nodes": self._node_driver.run, "outages": self._outage_driver.run}
            others = {"registration": self._registration.run, "leases": self._leases.run, "events": self._events.run}
            await run_all({f"simulated {name}": run for name, run in (drivers | others | {"kinds": self._other_kinds.run}).items()})

    def _watch_definitions(self, client: Client) -> Informer:
        informer = Informer(client, CUSTOM_RESOURCE_DEFINITIONS, page=PAGE)
        informer.on_change(self._kinds.observe)
        informer.on_change(self._other_kinds.wake)
        return informer

    def _staged(self, stages: Sequence[Stage]) -> dict[str, StagedLifecycle]:
        from .stages.lifecycle import StagedLifecycle

        by_kind = {stage.kind: [each for each in stages if each.kind == stage.kind] for stage in stages}
        return {kind: StagedLifecycle(own, self._kinds, self._addresses, self._events) for kind, own in by_kind.items()}

    def _addresses(self, name: str) -> NodeAddresses:
        return self._hosts[name].addresses or NodeAddresses(())

    def _host(self, name: str) -> _Host:
        return self._hosts.get(name) or self._hosts.setdefault(name, _Host())

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        key = key_of(new or old or {})
        if old is not None and (new is None or uid_of(new) != uid_of(old) or not self._registration.owns(new)):
            self._set_reachable(old, False)
            self._host(key.name).addresses = None
            self._registration.check(key.name)
        if new is not None and self._registration.owns(new) and self._host(key.name).addresses is None:
            self._take_over(new)
        self._outage_driver.touch(key)
        self._node_driver.touch(key)

    def _take_over(self, node: Object) -> None:
        host = self._host(name_of(node))
        host.addresses = NodeAddresses(node["spec"].get("podCIDRs") or ())
        for key in host.pods:
            _note_address(host.addresses, self._pods.items[key])

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        if old is not None and (new is None or uid_of(new) != uid_of(old)):
            self._pod_gone(old)
        if new is not None:
            host, key = self._host(new["spec"]["nodeName"]), key_of(new)
            host.pods.add(key)
            if host.addresses is not None:
                _note_address(host.addresses, new)
                self._pod_driver.touch(key)

    def _pod_gone(self, pod: Object) -> None:
        host, key = self._host(pod["spec"]["nodeName"]), key_of(pod)
        host.pods.discard(key)
        self._pod_driver.touch(key)
        if host.addresses is not None:
            host.addresses.release(uid_of(pod))
        elif not host.pods:
            del self._hosts[pod["spec"]["nodeName"]]

    def _pod_step(self, pod: Object, now: float) -> Step | None:
        return self._of_pods(pod, now) if self._hosts[pod["spec"]["nodeName"]].reachable else None

    def _node_step(self, node: Object, now: float) -> Step | None:
        acts = self._registration.owns(node) and not reach(node, self._simulation.outages, now).cut_off
        return self._of_nodes(node, now) if acts else None

    def _outage_step(self, node: Object, now: float) -> Step | None:
        """Note whether a node is reachable, and return a step that only has it looked at again when that may change."""
        if not self._registration.owns(node):
            return None
        cut_off, until = reach(node, self._simulation.outages, now)
        self._set_reachable(node, not cut_off)
        return None if until == math.inf else Step(str(until), until - now, self._look_again)

    def _look_again(self, node: Object, now: float) -> Sequence[Write]:
        self._outage_driver.touch(key_of(node))
        return ()

    def _set_reachable(self, node: Object, reachable: bool) -> None:
        name = name_of(node)
        host = self._host(name)
        if host.reachable == reachable:
            return
        host.reachable = reachable
        if reachable:
            self._leases.keep(name, uid_of(node))
        else:
            self._leases.drop(name)
        self._node_driver.touch(key_of(node))
        for key in host.pods:
            self._pod_driver.touch(key)

    def _failed(self, obj: Object, reason: str) -> None:
        self._events.event(obj, "Warning", "SimulationFailed", reason)


def _note_address(addresses: NodeAddresses, pod: Object) -> None:
    status = status_of(pod)
    if status.get("phase") in ENDED:
        addresses.release(uid_of(pod))
    elif address := status.get("podIP"):
        addresses.note(uid_of(pod), address)


def _stay_ready(node: Object, now: float) -> Step | None:
    return None if is_true(node, "Ready") else Step("ready", 0, _report_ready)


def _report_ready(node: Object, now: float) -> Sequence[Write]:
    return (Update(NODES, with_ready(node, unix_stamp(now)), "status"),)
