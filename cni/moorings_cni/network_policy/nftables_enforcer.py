"""Enforcement of NetworkPolicies on a node: watches the API, compiles policies, keeps the nftables table, and admits new pods.

Pods, Namespaces and Nodes are watched only once there is a policy. A pod that is being attached
gets the policies that the API returns at that moment, not those of a watch that may lag; those only if the API is unreachable.
"""

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring import metrics
from moorings_core.base.threads import run_to_completion
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NAMESPACES, NETWORK_POLICIES, NODES, PODS
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.kernel.nftables import BatchError, Monitor
from moorings_core.network import gateway_ports
from moorings_core.network.gateway_identity import recognizes_gateways
from moorings_core.network.peers import facts
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, NotFound, reason_of
from moorings_core.ports.network import Attachment, NetworkError
from moorings_core.ports.objects import Key, Object, key_of, labels_of, resource_version_of
from moorings_core.ports.simulation import REAL_NODES

from . import stamps
from .audit import is_audited
from .cluster_model import cluster_policy_of, node_of
from .cluster_watch import ClusterPolicyWatch
from .domain_admission import DomainAdmission
from .gateway_pods import gateway_key, gateway_of
from .incremental_compiler import CLUSTER_WIDE, Compiler
from .kernel_table import ElementsRefused, Table
from .local_pods import LocalPods, pod_key
from .model import pod_of, policy_of
from .size_limits import ClusterTooLarge, TooLarge
from .static_rules import TABLE

log = get_logger(__name__)
COALESCE = 0.005
PERIOD = 2.0
RETRY = 0.5
CALM = 0.25
PATIENCE = 3.0
"""Timeout in seconds for the API's answer on a pod that is being attached."""
START = 30.0
"""Timeout in seconds for the first sync of the policies while a pod is being attached."""
AHEAD = 10.0
"""Seconds for which the API's answer on a new pod overrides a watch that has not caught up yet."""
METRIC = "moorings_network_policy_packets"
CLOSED_METRIC = "moorings_network_policy_namespace_closed"
REOPEN = 60.0
"""Seconds after which the rules of a closed namespace are tried again, unless its policies change before."""
ERASE_PAUSE = 10.0
"""Seconds between two erasures of the connections' stamps, each of which reads all of conntrack."""
COMPONENT = "network-policy"
INLINE = 64
"""Up to so many changes or elements are processed on the event loop: that takes less time than waking a thread."""
Attachments = Callable[[], Iterable[Attachment]]


class _Taken(NamedTuple):
    version: int
    until: float


class _Answer(NamedTuple):
    policies: list[Object]
    pod: Object | None
    cluster_policies: Sequence[Object] = ()
    namespace: Object | None = None


class PolicyEnforcer:
    """Enforces NetworkPolicy on the pods of one node. It may be cancelled at any time; the table stays."""

    def __init__(self, client: Client, attachments: Attachments, names_file: Path | None = None, node: str = "") -> None:
        """names_file: where the addresses that pods have resolved outlast this process. node: this node's name."""
        self._node_name = node
        self._client, self._attachments = client, attachments
        self._policies = Informer(client, NETWORK_POLICIES)
        self._pods = Informer(client, PODS, transform=_trimmed)
        self._namespaces = Informer(client, NAMESPACES)
        self._compiler, self.table = Compiler(), Table()
        self._wake, self._needed, self._started = asyncio.Event(), asyncio.Event(), asyncio.Event()
        self._out_of_stamps = asyncio.Event()
        self._turn = asyncio.Lock()
        self._news: list[Callable[[], None]] = []
        self._taken: dict[tuple[str, Key], _Taken] = {}
        self._local = LocalPods(self._compiler)
        self._nodes = SharedInformer(client, NODES, labels=REAL_NODES)
        self.cluster_policies = ClusterPolicyWatch(client, lambda old, new: self._note(lambda: self._cluster_policy_news(old, new)))
        self._domains = DomainAdmission(self._compiler.cluster, self._enforce, names_file)
        self._reopen_at = 0.0
        self._reported: list[str] = []
        self._unsure = False
        self._due = 0.0
        """When the table is to be checked next, by the monotonic clock"""
        self._policies.on_change(lambda old, new: self._note(lambda: self._policy_news(old, new)))
        self._pods.on_change(lambda old, new: self._note(lambda: self._pod_news(old, new)))
        self._namespaces.on_change(lambda old, new: self._note(lambda: self._namespace_news(old, new)))
        self._nodes.on_change(self._on_node)

    @property
    def busy(self) -> bool:
        """Whether there are changes that are not enforced yet."""
        return bool(self._news) or self._wake.is_set() or self._turn.locked() or not self._started.is_set()

    @property
    def informers(self) -> tuple[Informer, ...]:
        """What the API says, as far as it is followed."""
        cluster = (self.cluster_policies.informer,) if self.cluster_policies.informer else ()
        return self._policies, self._pods, self._namespaces, self._nodes, *cluster

    async def started(self) -> None:
        """Wait until this process has brought the kernel up to date once."""
        await self._started.wait()

    def names_of(self, pod: str, address: str) -> frozenset[str]:
        """Return the domain names by which a pod of this node, given by its address, may connect to an address."""
        return self._domains.names.names_of(pod, address)

    async def run(self) -> None:
        """Enforce until cancelled."""
        self._domains.hold_answers(self._attachments())
        try:
            with metrics.register_source(self._measures), gateway_ports.guarding(self._node_name, self._guard_ports):
                async with asyncio.TaskGroup() as tasks:
                    tasks.create_task(self._policies.run())
                    tasks.create_task(self._follow_peers())
                    tasks.create_task(self.cluster_policies.run())
                    tasks.create_task(self._listen())
                    tasks.create_task(self._recycle_stamps())
                    await self._adopt()
                    await self._policies.synced(timeout=24 * 3600)
                    await self.cluster_policies.synced()
                    while True:
                        await self._round()
                        await self._next()
        finally:
            problems.clear(COMPONENT)
            self._domains.close()
            await asyncio.to_thread(self.table.close)

    async def _adopt(self) -> None:
        """The API may stay away for long, and the rules of the last process need their guard meanwhile."""
        try:
            await run_to_completion(self.table.adopt)
        except (NetworkError, OSError) as error:
            log.warning("taking over the policy rules failed", error=str(error))

    def _measures(self) -> Iterable[metrics.Metric]:
        for namespace in list(self._compiler.closed):
            yield metrics.Metric(CLOSED_METRIC, "Its policies allow nothing on this node", (("namespace", namespace),), 1, "gauge")
        for count in self._compiler.count(self.table.counters()):
            labels = (("policy", str(count.policy)), ("pod", str(count.pod)), ("direction", count.direction))
            for verdict, packets in (("allowed", count.allowed), ("denied", count.denied)):
                yield metrics.Metric(METRIC, "Packets that policies have judged", (*labels, ("verdict", verdict)), packets)

    async def admit(self, attachment: Attachment) -> None:
        """Enforce the policies of a pod that is being attached. Raises NetworkError: then it must not start."""
        key = pod_key(attachment)
        if key is None:
            return
        try:
            async with asyncio.timeout(START):
                answer = await self._ask(key)
                await self.cluster_policies.synced()
                await self._started.wait()
                async with self._turn:
                    self._take_answer(answer)
                    self._local.add(attachment)
                    self._domains.add(attachment)
                    await self._commit()
                self._report()
        except TimeoutError:
            raise NetworkError(f"the network policies are not known yet: {key} can't be connected") from None
        except (BatchError, OSError) as error:
            raise NetworkError(f"the network policies of {key} can't be enforced: {error}") from error

    async def forget(self, attachment: Attachment) -> None:
        """Remove the rules of a pod that was detached."""
        async with self._turn:
            self._local.remove(attachment)
            self._domains.remove(attachment)
            self._wake.set()

    async def _enforce(self, change: Callable[[], None]) -> None:
        """Make a change that a DNS answer or the gateway waits for. If that fails they go on, and the next round tries again."""
        done = asyncio.ensure_future(self._change(change))
        await asyncio.wait([done], timeout=PATIENCE)  # not cancelled: a commit must not stop halfway

    async def _change(self, change: Callable[[], None]) -> None:
        await self._started.wait()
        try:
            async with self._turn:
                change()
                await self._commit()
        except (NetworkError, BatchError, OSError) as error:
            log.warning("updating policy rules for DNS or the gateway failed", error=str(error))
            self._wake.set()

    async def _listen(self) -> None:
        """Check the rules soon after another program changed them; changes of elements alone are found within PERIOD."""
        with closing(Monitor(self.table.port, elements=False)) as monitor:
            while True:
                if any(change.table in ("", TABLE) for change in await monitor.changes()):
                    self._due = 0.0
                    self._wake.set()
                await asyncio.sleep(CALM)

    async def _recycle_stamps(self) -> None:
        """Erasing takes long on a busy node, so changes and new pods don't wait for it."""
        while True:
            await self._out_of_stamps.wait()
            try:
                repairs = self.table.repairs
                await asyncio.to_thread(stamps.erase)
                async with self._turn:
                    await run_to_completion(self.table.reuse_stamps, repairs)
            except OSError as error:
                log.warning("erasing the connections' stamps failed, so policies judge every packet", error=str(error))
            await asyncio.sleep(ERASE_PAUSE)
            self._out_of_stamps.clear()

    async def _follow_peers(self) -> None:
        await self._needed.wait()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._pods.run())
            tasks.create_task(self._namespaces.run())
            tasks.create_task(self._nodes.run())

    async def _guard_ports(self) -> None:
        await self._enforce(lambda: self._take_gateway(self._node_name))

    def _take_gateway(self, name: str) -> None:
        node = self._nodes.get(name)
        is_own = name == self._node_name
        gateway = gateway_of(node, gateway_ports.open_ports(name) if is_own else ()) if node else None
        self._compiler.set_gateway(gateway_key(name), gateway, is_own=is_own)

    def _on_node(self, old: Object | None, new: Object | None) -> None:
        if old and new and facts(old) == facts(new) and _identity(old) == _identity(new):
            return
        name = _key(old, new).name
        if name == self._node_name or (new and gateway_of(new)) != (old and gateway_of(old)):
            self._note(lambda: self._take_gateway(name))
        node = node_of(new) if new else None
        if node != (node_of(old) if old else None):
            self._note(lambda: self._compiler.cluster.set_node(name, node))

    def _note(self, news: Callable[[], None]) -> None:
        self._news.append(news)
        self._wake.set()

    async def _next(self) -> None:
        has_chores = self.table.laid or self._domains.audited_names
        with suppress(TimeoutError):
            async with asyncio.timeout(self._due - time.monotonic() if has_chores else None):
                await self._wake.wait()
                await asyncio.sleep(COALESCE)
        self._wake.clear()

    async def _round(self) -> None:
        try:
            async with self._turn:
                if not self._started.is_set():
                    await self._begin()
                self._catch_up()
                await self._domains.expire()
                await self._commit()
                await self._heal()
                if self.table.is_out_of_stamps:
                    self._out_of_stamps.set()
            self._report()
        except (NetworkError, BatchError, OSError) as error:
            problems.report(COMPONENT, f"changes of NetworkPolicies are not enforced, and no pod can start: {error}")
            log.error("enforcing network policies failed", error=str(error), retry=RETRY)
            await asyncio.sleep(RETRY)
            self._due = 0.0
            self._wake.set()

    def _report(self) -> None:
        current = [*self._compiler.problems, *self._compiler.cluster.problems, *self._domains.problems]
        for problem in sorted(set(current).difference(self._reported)):
            log.warning("a network policy can't be enforced as written", problem=problem)
        self._reported = current
        problems.report(COMPONENT, "; ".join(self._reported))

    async def _begin(self) -> None:
        """Take over the table of an earlier process: it stays in force until this one has synced."""
        for attachment in self._attachments():
            self._local.add(attachment)
        self._domains.restore(self._attachments())
        await self._take_news()
        self._unsure = self._compiler.has_policies or await asyncio.to_thread(self.table.exists)
        await self._commit()
        self._started.set()
        log.info("network policies are enforced", policies=len(self._policies.items))

    async def _heal(self) -> None:
        if time.monotonic() < self._due:
            return
        self._due = time.monotonic() + PERIOD
        if self._compiler.closed and time.monotonic() > self._reopen_at:
            await self._reopen(list(self._compiler.closed))
        if self.table.laid and await asyncio.to_thread(self.table.changed):
            self._unsure = True  # if this fails, the next commit has to compare everything
            count = await run_to_completion(lambda: self.table.sync(self._compiler.elements()))
            self._unsure = False
            if count:
                log.warning("network policy rules were changed by another program, repaired", differences=count)
        if self.table.laid:
            await run_to_completion(self.table.tidy)

    async def _commit(self) -> None:
        """Update the kernel; the caller holds the lock. Raises NetworkError, OSError."""
        await self._take_news()
        while unsynced := self._start_watches():
            for informer in unsynced:
                await informer.synced()
            await self._take_news()
        closed = await self._write_what_fits()
        if closed:
            await self._reopen(closed[:-1])
        self._domains.listen()
        if self.table.is_stamp_due:
            await run_to_completion(self.table.issue_stamp)

    def _start_watches(self) -> list[Informer]:
        """Start the watches that the policies need; return those that have not synced."""
        if not self._compiler.has_policies:
            return []
        self._needed.set()
        return [informer for informer in (self._pods, self._namespaces, self._nodes) if not informer.has_synced]

    async def _write_what_fits(self) -> list[str]:
        """Close namespaces, the largest first, until the rest is in the kernel; return them. Only the last is sure to be a cause."""
        closed: list[str] = []
        while True:
            try:
                await self._write()
                return closed
            except (TooLarge, ElementsRefused) as error:
                demand = self._compiler.demand()
                if demand and not isinstance(error, ClusterTooLarge):
                    closed.append(demand.most_common(1)[0][0])
                elif self._compiler.cluster.policies and CLUSTER_WIDE not in self._compiler.closed:
                    closed.append(CLUSTER_WIDE)
                else:
                    raise
                self._compiler.set_closed(closed[-1], str(error))

    async def _reopen(self, namespaces: Iterable[str]) -> None:
        """Restore the rules of each closed namespace that fits. A refused transaction changes nothing in the kernel."""
        self._reopen_at = time.monotonic() + REOPEN
        for namespace in namespaces:
            self._compiler.set_closed(namespace, "")
            try:
                await self._write()
            except (TooLarge, ElementsRefused) as error:
                self._compiler.set_closed(namespace, str(error))
                await self._write()

    async def _write(self) -> None:
        while self._compiler.advance(INLINE):
            await asyncio.sleep(0)
        if not self._unsure:
            changes = self._compiler.changes()
            try:
                if not changes:
                    return
                if self.table.laid and changes.count <= INLINE and self.table.is_quick(changes):
                    return self.table.change(changes)
                if self.table.laid:
                    return await run_to_completion(self.table.change, changes)
            except (BatchError, NetworkError, OSError) as error:
                log.warning("updating policy rules failed, resyncing with the kernel", error=str(error))
            self._unsure = True
        await run_to_completion(self.table.sync, self._compiler.elements())
        self._unsure = False

    async def _take_news(self) -> None:
        news, self._news = self._news, []
        if len(news) <= INLINE:
            _do(news)
        else:
            await asyncio.to_thread(_do, news)

    async def _ask(self, key: Key) -> _Answer:
        """Return the policies that may apply to a pod and, where there is any, what they select by: as much as the API answers."""
        answer = _Answer([], None)
        try:
            async with asyncio.timeout(PATIENCE):
                page = await self._client.list(NETWORK_POLICIES, key.namespace)
                answer = answer._replace(policies=list(page.items))
                cluster = await self.cluster_policies.newest()
                answer = answer._replace(cluster_policies=cluster)
                with suppress(NotFound):
                    if page.items or cluster or self.cluster_policies.items:
                        answer = answer._replace(pod=await self._client.get(PODS, key.name, key.namespace))
                    if cluster or self.cluster_policies.items:
                        answer = answer._replace(namespace=await self._client.get(NAMESPACES, key.namespace))
        except (ApiError, OSError, TimeoutError) as error:
            log.warning("reading the policies of a new pod failed, using the watch's", pod=str(key), error=reason_of(error))
        return answer

    def _take_answer(self, answer: _Answer) -> None:
        until = time.monotonic() + AHEAD
        for policy in answer.policies:
            key = key_of(policy)
            known = self._policies.get(key.name, key.namespace)
            if known is None or _version(known) < _version(policy):
                self._taken["policy", key] = _Taken(_version(policy), until)
                self._compiler.set_policy(key, None if is_audited(policy) else policy_of(policy))
        if answer.pod:
            key = key_of(answer.pod)
            known = self._pods.get(key.name, key.namespace)
            if known is None or _version(known) < _version(answer.pod):
                self._taken["pod", key] = _Taken(_version(answer.pod), until)
                self._compiler.set_pod(key, pod_of(answer.pod))
        for policy in answer.cluster_policies:
            if self._take("cluster policy", policy, self.cluster_policies.items.get(key_of(policy))):
                self._set_cluster_policy(key_of(policy), policy)
        if answer.namespace and self._take("namespace", answer.namespace, self._namespaces.items.get(key_of(answer.namespace))):
            self._compiler.set_namespace(key_of(answer.namespace).name, labels_of(answer.namespace))

    def _take(self, kind: str, obj: Object, known: Object | None) -> bool:
        """Whether an object that was read directly is ahead of its watch; if so, it overrides the watch for a while."""
        is_ahead = known is None or _version(known) < _version(obj)
        if is_ahead:
            self._taken[kind, key_of(obj)] = _Taken(_version(obj), time.monotonic() + AHEAD)
        return is_ahead

    def _catch_up(self) -> None:
        """Return to the watches' state once they have had time to catch up with what was read directly."""
        now = time.monotonic()
        for kind, key in [name for name, taken in self._taken.items() if taken.until < now]:
            del self._taken[kind, key]
            if kind == "policy":
                self._policy_news(None, self._policies.get(key.name, key.namespace), key)
            elif kind == "cluster policy":
                self._set_cluster_policy(key, self.cluster_policies.items.get(key))
            elif kind == "namespace":
                self._namespace_news({"metadata": {"name": key.name}}, self._namespaces.items.get(key))
            elif self._needed.is_set():
                self._pod_news(None, self._pods.get(key.name, key.namespace), key)

    def _is_late(self, kind: str, key: Key, obj: Object | None) -> bool:
        """Whether news are older than what was taken from the API directly."""
        taken = self._taken.get((kind, key))
        if taken is None:
            return False
        if obj is not None and _version(obj) >= taken.version:
            del self._taken[kind, key]
            return False
        return obj is not None

    def _policy_news(self, old: Object | None, new: Object | None, key: Key | None = None) -> None:
        key = key or _key(old, new)
        if not self._is_late("policy", key, new):
            self._compiler.set_policy(key, policy_of(new) if new and not is_audited(new) else None)

    def _pod_news(self, old: Object | None, new: Object | None, key: Key | None = None) -> None:
        key = key or _key(old, new)
        if not self._is_late("pod", key, new):
            self._compiler.set_pod(key, new["pod"] if new else None)

    def _namespace_news(self, old: Object | None, new: Object | None) -> None:
        labels = labels_of(new) if new else None
        if not self._is_late("namespace", _key(old, new), new):
            self._compiler.set_namespace(_key(old, new).name, labels)

    def _cluster_policy_news(self, old: Object | None, new: Object | None) -> None:
        if not self._is_late("cluster policy", _key(old, new), new):
            self._set_cluster_policy(_key(old, new), new)

    def _set_cluster_policy(self, key: Key, obj: Object | None) -> None:
        policy = cluster_policy_of(obj) if obj else None
        is_enforced = not (obj and is_audited(obj))
        self._compiler.set_cluster_policy(key.name, policy if is_enforced else None)
        self._domains.set_audited(key.name, None if is_enforced else policy)


def _do(news: Iterable[Callable[[], None]]) -> None:
    for one in news:
        one()


def _key(old: Object | None, new: Object | None) -> Key:
    return key_of(new or old or {})


def _identity(node: Object) -> tuple[object, ...]:
    """Return what policies read of a Node besides its `facts`."""
    return labels_of(node), recognizes_gateways(node)


def _version(obj: Object) -> int:
    return int(resource_version_of(obj))


def _trimmed(obj: Object) -> Object:
    """Informer transform: reduce a pod to the fields used here, as there may be ten thousand."""
    metadata = {name: obj["metadata"][name] for name in ("namespace", "name", "resourceVersion")}
    return {"metadata": metadata, "pod": pod_of(obj)}
