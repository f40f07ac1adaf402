"""Keeps a node's transports as they are chosen, while peers come and go and other programs change the kernel.

Data: the choice and Nodes in; annotations of the own Node out; transports found by entry point act on the kernel.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.config import backends
from moorings_core.kernel.rtnetlink.monitor import Monitor, is_of_pod
from moorings_core.network.announcements import Announcements, FirstLiveNode, SwapStep, TransportState, joined, listed, next_step, view_of
from moorings_core.network.peer_cache import PeerCache
from moorings_core.network.transport_calls import TransportCalls
from moorings_core.ports.backend import require_base
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.errors import ApiError, reason_of
from moorings_core.ports.network import (
    ACCEPTS,
    ERROR,
    SENDS,
    NetworkBackend,
    NetworkError,
    Peer,
    PeerChange,
    ReconfigurableNetwork,
    Transport,
    Unreachable,
)
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of, resource_version_of
from moorings_core.ports.simulation import REAL_NODES

log = get_logger(__name__)
# Seconds: what the kernel tells of is put back at once, the rest (settings of links) now and then; what failed is tried again soon.
PERIOD = 10.0
RETRY = 2.0
CALM = 1.0

PeerFilter = Callable[[Sequence[Peer]], Sequence[Peer]]
PODS = "pods"
"""Stands for the component that wires pods, among the errors of transports"""
CLEAR_TEXT = "clear text"


def create_transport(context: NodeContext, config: NetworkConfig) -> Transport:
    """Return the transport of a configuration. Raises UnknownBackend, NetworkError."""
    backend = backends.load("network", config.backend)
    if not isinstance(backend, NetworkBackend):
        raise NetworkError(f"{config.backend} is not a transport that a running cluster can be swapped to")
    made = backend.transport(replace(context, config=replace(context.config, network=config)), config.parameters)
    return require_base(made, Transport)


class TransportKeeper:
    """Sends by the active configuration and also accepts the standby one, as soon as the rules of `announcements` allow."""

    def __init__(self, context: NodeContext, pods: ReconfigurableNetwork | None = None, routed: PeerFilter | None = None) -> None:
        """routed: what the transports are given in place of all peers."""
        self._routed = routed
        self.nodes = SharedInformer(context.client, NODES, labels=REAL_NODES)
        self.on_progress: Callable[[], None] = lambda: None
        self.has_started = False
        self._context = context
        self._pods = pods
        self._active = context.config.network
        self._standby: NetworkConfig | None = None
        self._chosen: tuple[NetworkConfig, NetworkConfig | None] = self._active, None
        self._pod_configs: list[NetworkConfig] = []
        self._calls = TransportCalls()
        self._turn = asyncio.Lock()
        self._is_current = False
        """A cycle has acted on the latest choice"""
        self._wake = asyncio.Event()
        self._transports: dict[str, Transport] = {}
        self._created_with: dict[str, list[NetworkConfig]] = {}
        self._actual = TransportState()
        self._announced_at = 0
        self._of_transports: dict[str, str | None] = {}
        """The annotations that transports have for the own Node"""
        self._due = 0.0
        """When everything is to be compared with the kernel next, by the monotonic clock"""
        self._errors: dict[str, str] = {}
        self._retry_at = 0.0
        self._broken: set[str] = set()
        """Transports whose last call has failed for more than single peers"""
        self._refused: set[str] = set()
        """Transports for which a step of a swap has failed since the last comparison"""
        self._half_made: set[str] = set()
        """Transports that have failed to accept, and may have left a part of themselves in the kernel"""
        self._started = self._swept = False
        self._events = EventRecorder(context.client, "moorings-network", context.name)
        self._agreed = PeerCache(context.name, context.addresses)
        self._announcements, self._reporter = Announcements(), FirstLiveNode(context.name)
        self.nodes.on_change(self._announcements.note)
        self.nodes.on_change(self._reporter.note)
        self._labels: Mapping[str, str] = {}
        self.nodes.on_change(self._note_labels)
        self.nodes.on_change(lambda old, new: self._wake.set() if self._agreed.notes(old, new) else None)

    def choose(self, active: NetworkConfig, standby: NetworkConfig | None = None) -> None:
        """Set what to work towards."""
        if (active, standby) != self._chosen:
            self._chosen = active, standby
            self._calls.hurry()
            self._is_current = False
            self._wake.set()

    async def refresh(self) -> None:
        """Have the next cycle compare everything with the kernel; nothing counts as settled until then."""
        async with self._turn:
            self._pod_configs = []
            self._due = 0.0
            self._is_current = False
            self._wake.set()

    def has_settled(self, name: str) -> bool:
        """Whether a chosen transport does its part and the Node says so, and nothing is left that no node sends by."""
        mine = self.nodes.get(self._context.name)
        if mine is None or not self._is_current or self.obstacle(name):
            return False
        announced = view_of(mine)
        needed = self._names.union(*(view.sends for view in self._announcements.views(mine)))
        is_sending = announced.sends == {self._actual.sends} == {name}
        return (is_sending or name != self._active.backend) and name in announced.accepts and self._actual.accepts <= needed

    def obstacle(self, transport: str) -> str:
        """Return why a chosen transport can't do its part. Peers that a running transport can't reach do not count."""
        names = ({transport} & (self._broken | self._refused) | {PODS}) if self._is_current else ()
        return "; ".join(f"{name}: {self._errors[name]}" for name in sorted(names) if name in self._errors)

    async def peers(self) -> tuple[Peer, Sequence[Peer]]:
        """Return this node and its peers. Only once `has_started`."""
        async with self._turn:
            return self._peers()

    async def run(self) -> None:
        """Follow the choice until cancelled; the kernel then stays as it is."""
        monitor = Monitor(ignore=is_of_pod)
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self.nodes.run())
                tasks.create_task(self._listen(monitor))
                tasks.create_task(self._events.run())
                await self.nodes.synced()
                while True:
                    async with self._turn:
                        await self._cycle(monitor)
                    self.on_progress()
                    await self._next()
        finally:
            monitor.close()
            problems.clear("network", "transport")
            problems.clear("network", CLEAR_TEXT)

    def _note_labels(self, old: Object | None, new: Object | None) -> None:
        if new and name_of(new) == self._context.name and (labels := labels_of(new)) != self._labels:
            self._labels = labels
            self._due = 0.0
            self._wake.set()

    async def _listen(self, monitor: Monitor) -> None:
        while True:
            await monitor.changed()
            self._due = 0.0
            self._wake.set()
            await asyncio.sleep(CALM)

    async def _next(self) -> None:
        await is_set_within(self._wake, self._until_comparison())
        self._wake.clear()

    def _until_comparison(self) -> float:
        return (min(self._due, self._retry_at) if self._errors else self._due) - time.monotonic()

    @property
    def _names(self) -> set[str]:
        return {self._active.backend, (self._standby or self._active).backend}

    def _configs_of(self, name: str) -> list[NetworkConfig]:
        """Return the configurations of a transport, the active one first."""
        chosen = [config for config in (self._active, self._standby) if config and config.backend == name]
        return chosen or [replace(self._active, backend=name)]

    def _adopt_choice(self) -> None:
        """Chosen transports whose parameters have changed are created again. One that is leaving keeps those it ran with."""
        self._calls.resume()
        if self._chosen == (self._active, self._standby):
            return
        self._active, self._standby = self._chosen
        self._refused.clear()
        if self._calls.hung:
            self._due = 0.0  # a cancelled call may have done a part of its work
        for name in self._names & self._transports.keys():
            if self._created_with.get(name) != self._configs_of(name):
                del self._transports[name]

    async def _configure_pods(self) -> None:
        """Fit pods to every transport in use, before any carries their packets."""
        others = sorted((self._names | self._actual.accepts) - {self._active.backend})
        configs = [config for name in (self._active.backend, *others) for config in self._configs_of(name)]
        if self._pods and configs != self._pod_configs:
            self._pod_configs = []
            try:
                await self._calls.call(PODS, partial(self._pods.configure, configs[0], configs[1:]))
            except Exception as error:  # as in `_try`
                self._note_error(PODS, error)
                return
        self._pod_configs = configs
        self._errors.pop(PODS, None)

    async def _cycle(self, monitor: Monitor) -> None:
        """Keep what is done already, then do the next safe step if the view has all that was announced."""
        mine = self.nodes.get(self._context.name)
        if mine is None:
            self._due = 0.0
            await self._wake.wait()
            return
        self._adopt_choice()
        change = await self._update_peers(mine)
        if not self._started:
            self._actual.accepts = set(view_of(mine).accepts & backends.installed("network").keys())
            self._started = True
        await self._configure_pods()
        self.has_started = True
        if change is None or not await self._change(change, monitor):
            await self._keep()
        if int(resource_version_of(mine)) < self._announced_at:
            return
        views = self._announcements.views(self.nodes.get(self._context.name))
        step = next_step(self._active.backend, views, self._context.name, self._actual, self._names, insists=self._is_encrypted())
        self._is_current = False
        problems.report("network", self._clear_text_problem(step), CLEAR_TEXT)
        await self._announce(mine, await self._do(step))
        await self._configure_pods()
        self._is_current = self._chosen == (self._active, self._standby)

    def _clear_text_problem(self, step: SwapStep) -> str:
        """Name a node for whose sake this one, which encrypts, still accepts another transport outside of a swap."""
        others = step.announce_accepts - self._names
        if not others or self._standby or self._actual.sends != self._active.backend or not self._is_encrypted():
            return ""
        for view in map(view_of, self.nodes.items.values()):
            if view.live and view.name != self._context.name and (names := view.sends & others):
                return f"node {view.name} still sends by {joined(names)}, so this node accepts clear text: start its agent, or delete it"
        return ""

    def _is_encrypted(self) -> bool:
        transport = self._transports.get(self._active.backend)
        if transport is None:
            with suppress(Exception):  # `_try` reports it
                transport = self._transport(self._active.backend)
        return transport is not None and transport.encrypts

    async def _update_peers(self, mine: Object) -> PeerChange | None:
        cluster = (*self._context.pod_cidrs, *self._active.pod_cidrs)  # they may have grown since the agent's start
        change = await self._agreed.update(mine, self.nodes.items.values(), cluster, self._transports.values())
        self._report(self._agreed.newly_wrong)
        return change

    def _peers(self) -> tuple[Peer, Sequence[Peer]]:
        found = self._agreed.view()
        return replace(found.own, labels=self._labels), self._routed(found.peers) if self._routed else found.peers

    def _report(self, news: Mapping[str, Sequence[str]]) -> None:
        """Log what is left out of Nodes; one agent, the first that is live, says it on the Node as well."""
        for name, words in news.items():
            log.warning("invalid part of a Node ignored by the pod network", node=name, problem="; ".join(words))
            if self._reporter.is_own() and (node := self.nodes.get(name)):
                about = {"kind": "Node", "apiVersion": "v1", "metadata": node["metadata"]}
                self._events.event(about, "Warning", "InvalidNodeNetwork", f"left out of the pod network: {'; '.join(words)}")

    async def _change(self, change: PeerChange, monitor: Monitor) -> bool:
        """Apply a change of peers alone; return whether that was enough."""
        if self._until_comparison() <= 0 or (self._routed and (change.before or change.after)):
            return False
        with monitor.muted() as disturbed:
            return not disturbed and all([await self._change_one(name, change) for name in sorted(self._actual.accepts)])

    async def _change_one(self, name: str, change: PeerChange) -> bool:
        transport = self._transports.get(name)
        if transport is None:
            return False
        if name in self._broken:
            return True  # what it has in the kernel is unknown, so the change waits for the retry
        try:
            done = await self._calls.call(name, partial(transport.change_peers, change, carries=name == self._actual.sends))
        except Unreachable as error:
            self._note_error(name, error)
            return True
        except Exception as error:  # as in `_try`, which comes next and reports what lasts
            log.info("changing peers failed, comparing all", transport=name, error=reason_of(error))
            return False
        if done and name not in self._refused:
            self._errors.pop(name, None)
        return done

    def _note_error(self, name: str, error: Exception) -> None:
        """Only the first error sets the time of the retry: a stream of changes must not put it off."""
        reason = reason_of(error)
        if self._errors.get(name) != reason:
            log.warning("transport failed, retrying", transport=name, error=reason)
        if not self._errors:
            self._retry_at = time.monotonic() + RETRY
        self._errors[name] = reason

    async def _keep(self) -> None:
        """Level-triggered: apply the current state again, so that foreign changes are reverted."""
        self._due = time.monotonic() + PERIOD * self._context.config.timing.polling
        self._retry_at, self._refused = time.monotonic() + RETRY, set()
        for name in sorted(self._actual.accepts - {self._actual.sends}):
            await self._try(name, lambda transport: transport.accept(*self._peers()))
        if self._actual.sends:
            await self._try(self._actual.sends, self._accept_and_carry)

    async def _accept_and_carry(self, transport: Transport) -> None:
        try:
            await transport.accept(*self._peers())
        except Exception:  # not after a cancellation
            await transport.carry(*self._peers())
            raise
        await transport.carry(*self._peers())

    async def _do(self, step: SwapStep) -> SwapStep:
        """Do a step; return it with what failed taken out of what is announced."""
        failed = set()
        for name in sorted(step.accept):
            if await self._try_step(name, lambda transport: transport.accept(*self._peers())):
                self._actual.accepts.add(name)
                log.info("transport accepted", transport=name)
            else:
                failed.add(name)
        sends = step.announce_sends
        if step.send:
            if await self._try_step(step.send, lambda transport: transport.carry(*self._peers())):
                log.info("transport switched", transport=step.send, before=self._actual.sends)
                self._actual.sends = step.send
            else:
                sends |= frozenset(filter(None, (self._actual.sends,)))
        self._half_made = (self._half_made | failed) - self._actual.accepts
        abandoned = self._half_made - step.announce_accepts
        self._half_made -= abandoned
        for name in sorted(step.withdraw | abandoned | self._leftovers(step)):
            if await self._try(name, lambda transport: transport.withdraw()):
                log.info("transport withdrawn", transport=name)
                self._actual.accepts.discard(name)
                self._transports.pop(name, None)
        reported = step.announce_accepts | {PODS} | (self._actual.accepts & self._calls.hung.keys())
        self._errors = {name: words for name, words in self._errors.items() if name in reported}
        self._refused &= self._errors.keys()
        return SwapStep(announce_accepts=step.announce_accepts - failed, announce_sends=sends)

    def _leftovers(self, step: SwapStep) -> frozenset[str]:
        """Transports left by an earlier process of this agent and not needed any more: looked up once."""
        if not self._actual.sends or self._swept:
            return frozenset()
        self._swept = True
        mine = view_of(self.nodes.get(self._context.name) or {"metadata": {"name": ""}})
        names = frozenset(self._active.swap_to) & frozenset(backends.installed("network"))
        return names - step.announce_accepts - mine.accepts - frozenset(self._actual.accepts)

    async def _try_step(self, name: str, work: Callable[[Transport], Awaitable[None]]) -> bool:
        """As `_try`, but a step that has failed waits for the retry: it takes all peers, and in a swap every Node changes."""
        if name not in self._refused and not await self._try(name, work):
            self._refused.add(name)
        return name not in self._refused

    async def _try(self, name: str, work: Callable[[Transport], Awaitable[None]]) -> bool:
        """Do something with a transport; return whether it went well. A failure, or that it is not installed, is noted.

        A node that has no other way to its peers takes one that leads to some of them: a single wrong Node must not keep new nodes out.
        """
        try:
            await self._calls.call(name, partial(work, self._transport(name)))
        except Exception as error:  # a transport of any package: whatever it raises must not end the node's network
            self._note_error(name, error)
            self._retry_at = time.monotonic() + RETRY
            (self._broken.discard if isinstance(error, Unreachable) else self._broken.add)(name)
            announced = view_of(self.nodes.get(self._context.name) or {"metadata": {"name": ""}}).sends
            return isinstance(error, Unreachable) and not self._actual.sends and announced <= {name}
        finally:
            if transport := self._transports.get(name):
                self._of_transports |= transport.announcements
        self._errors.pop(name, None)
        self._broken.discard(name)
        return True

    def _transport(self, name: str) -> Transport:
        if name not in self._transports:
            configs = self._created_with[name] = self._configs_of(name)
            transport = create_transport(self._context, configs[0])
            if configs[-1].parameters != configs[0].parameters:
                transport.accept_also(configs[-1].parameters)
            self._transports[name] = transport
        return self._transports[name]

    async def _announce(self, mine: Object, step: SwapStep) -> None:
        error = "; ".join(f"{name}: {words}" for name, words in sorted(self._errors.items()))
        is_stuck = not step.announce_sends and view_of(mine).accepts == step.announce_accepts
        waiting = f"no routes to other nodes: the Nodes' annotations {ACCEPTS} have no transport in common" if is_stuck else ""
        problems.report("network", error or waiting, "transport")
        wanted = self._of_transports | {ACCEPTS: joined(step.announce_accepts), SENDS: joined(step.announce_sends), ERROR: error or None}
        have = annotations_of(mine)
        if all(_same(name, value, have.get(name)) for name, value in wanted.items()):
            return
        try:
            patch = {"metadata": {"annotations": wanted}}
            node = await self._context.client.patch(NODES, self._context.name, "", patch)
            self._announced_at = int(resource_version_of(node))
        except (ApiError, OSError) as failure:
            log.warning("announcing network state failed", error=failure)
            self._due = min(self._due, time.monotonic() + RETRY)


def _same(name: str, wanted: str | None, have: str | None) -> bool:
    return wanted == have if name not in (ACCEPTS, SENDS) else have is not None and listed(wanted) == listed(have)
