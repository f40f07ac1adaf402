"""Pod workers: one for each pod of this node; it syncs the pod whenever the API, the runtime or a probe reports a change.

A sync: desired state from the informer, actual state from the runtime, kubelet/pod_actions.py decides, the actions are applied,
and the status is written if it changed. A pod that was deleted, or is gone from the API, is terminated and cleaned up;
its uid never runs again.
"""

import asyncio
import math
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Collection, Iterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial

from moorings_core.base.backoff import Backoff
from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.monitoring.metrics import register_source
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import NODES, PODS, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.ports.objects import Object, resource_version_of, status_of, uid_of
from moorings_core.ports.runtime import ContainerState, Runtime, RuntimeFailure, RuntimeUnreachable, SandboxState

from . import pod_admission, restart_all_containers, sysctls
from .allocation_manager import AllocationManager
from .cgroup_drivers import driver
from .cgroups import PodCgroups
from .container_runs import ContainerRuns
from .containers import container_event
from .handlers import HandlerRunner
from .image_manager import ImageManager
from .local_storage_eviction import LocalStorageEviction
from .pleg import PodLifecycleEventGenerator
from .pod_actions import (
    CreateSandbox,
    KillContainer,
    Operation,
    StartContainer,
    compute_pod_actions,
    deadline_left,
    finished_phase,
)
from .pod_conditions import OWN as OWN_CONDITIONS
from .pod_devices import PodDevices
from .pod_logs.log_rotation import ContainerLogManager
from .pod_metrics import PodMetrics
from .pod_phase import has_ended
from .pod_starter import PodStarter, PodSync
from .pod_state import PodSettings, PodState
from .pod_status import full_name
from .pod_status_reporter import PodStatusReporter
from .pod_volumes import PodVolumes
from .probes import ProberManager
from .resize_plan import with_granted
from .runtime_pod_status import RuntimePodStatus
from .status_manager import StatusManager
from .terminating_pods import TerminatingPods, deletion_grace
from .termination import Drain, Terminator
from .unsupported_features import unsupported
from .volumes.volume_manager import VolumeManager

log = get_logger(__name__)
RELIST_SECONDS = 1.0
LEFTOVER_SECONDS = 10.0
EVICTION_SECONDS = 1.0
"""What a pod gets to end that the node ends for what it takes, as upstream gives it."""
AGAIN = 0.0
"""A step went well: look at the pod again at once."""
PODS_AT_ONCE = 256
"""More than a node has pods, ending ones included: a slow end never keeps others from starting."""


class PodWorkers:
    """Runs pods."""

    def __init__(
        self, client: Client, runtime: Runtime, images: ImageManager, volumes: VolumeManager, settings: PodSettings, events: EventRecorder
    ) -> None:
        self._client, self._runtime, self._volumes, self._settings, self._events = client, runtime, volumes, settings, events
        self.pods = Informer(client, PODS, fields=f"spec.nodeName={settings.node}")
        self._services = Informer(client, SERVICES)
        self._pod_volumes = PodVolumes(client, volumes, settings, events)
        self._handlers, self._cgroups = HandlerRunner(runtime), _cgroups(settings)
        self._observer = PodLifecycleEventGenerator(runtime)
        self._logs = ContainerLogManager(runtime, settings.root, lambda: self._observer.containers, settings.kubelet)
        self._starter = PodStarter(client, runtime, self._handlers, images, volumes, self._cgroups, self._services, settings, events)
        self._terminator = Terminator(runtime, self._handlers, volumes, self._cgroups, settings, events, self._address)
        self._probers = ProberManager(self._handlers, self._starter.address, events, self._probe_changed)
        self._resizer = AllocationManager(runtime, self._terminator, self._cgroups, settings, events, self._others, self._retry_resizes)
        self._by_uid: dict[str, Object] = {}
        self._storage = LocalStorageEviction(runtime, lambda: list(self._by_uid.values()), settings.root, settings.log_directory)
        self._statuses = StatusManager(client, self._by_uid.get, self._is_node_ready)
        self.runs = ContainerRuns(runtime, self._observer, self._statuses, settings)
        self._measures = PodMetrics(lambda: list(self._by_uid.values()), settings.node)
        self._states: dict[str, PodState] = defaultdict(PodState)
        self.devices = PodDevices(client, settings.node, settings.root, events, self._look_at)
        self._reporter = PodStatusReporter(self._statuses, self._measures, settings, self._states, self.devices)
        self._endings = TerminatingPods(
            client, self._terminator, self._observer, self._reporter, volumes, self.devices, settings, events, self._drain
        )
        self._finished: set[str] = set()
        self._stirred: set[str] = set()
        self._turns: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._work: KeyedWorker[str] = KeyedWorker("pod", self._work_on, at_once=PODS_AT_ONCE)
        self.admit_handlers: list[Callable[[Object], tuple[str, str] | None]] = []
        """Each returns (reason, message) if it rejects a new pod"""
        self.tier_of: Callable[[Object], int] = lambda pod: 0
        """Only pods of one tier count against each other at admission; the highest tier is evicted first"""

    @property
    def cgroups(self) -> PodCgroups:
        """The cgroups of the pods."""
        return self._cgroups

    @property
    def probers(self) -> ProberManager:
        """The probes of the pods."""
        return self._probers

    @property
    def runtime_contents(self) -> tuple[Sequence[SandboxState], Sequence[ContainerState]]:
        """The sandboxes and containers of pods, as they were within the last second or so."""
        return self._observer.sandboxes, self._observer.containers

    async def run(self) -> None:
        """Run pods until cancelled."""
        self._reporter.runtime_name, _ = await self._runtime.version()
        self.pods.on_change(self._pod_changed)
        with register_source(self._measures.values):
            await self._run()

    async def _run(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self.pods.run())
            tasks.create_task(self._services.run())
            await self.pods.synced()
            await self._services.synced()
            tasks.create_task(self._statuses.run())
            tasks.create_task(self._cgroups.weights.run())
            tasks.create_task(self._work.run())
            tasks.create_task(self._watch_runtime())
            tasks.create_task(self._watch_leftovers())
            tasks.create_task(self._logs.run())
            tasks.create_task(self._storage.run(self._settings.timing.storage_look, self._evict_over_limit))

    def find(self, namespace: str, name: str) -> Object:
        """Return a pod of this node. Raises NotFound."""
        found = self.pods.get(name, namespace)
        if found is None:
            raise NotFound(f'pod "{name}" not found on this node')
        return found

    def active(self) -> list[Object]:
        """Return the pods that have not ended."""
        return [pod for pod in self._by_uid.values() if not has_ended(pod) and not is_mover(pod)]

    def evict(self, uid: str, message: str, grace: float) -> bool:
        """Fail a pod because the node is low on something; return whether that is new. One that is being deleted only has to hurry."""
        is_new = self.disrupt(uid, ("Evicted", message), grace)
        if is_new:
            self._events.event(self._by_uid[uid], "Warning", "Evicted", message)
        return is_new

    def disrupt(self, uid: str, verdict: tuple[str, str], grace: float) -> bool:
        """Fail a pod for a reason of the node's, within so many seconds; return whether that is new."""
        self._terminator.shorten(uid, grace)
        is_new = self._fail(uid, verdict, grace)
        if is_new:
            self._states[uid].is_disrupted = True
        return is_new

    async def removed(self, uid: str, timeout: float) -> None:
        """Wait until nothing of an evicted pod is left on the node, or the time is over."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                await self._states[uid].removed.wait()

    async def remove_ended(self) -> None:
        """Remove containers and logs of the pods that have ended. Raises MooringsError, OSError."""
        for uid in [uid for uid in self._observer.uids if uid in self._by_uid and has_ended(self._by_uid[uid])]:
            if not self._turns[uid].locked():
                async with self._turns[uid]:
                    await self._terminator.end(uid, keep=False)

    async def hold(self, uid: str) -> None:
        """Stop the containers of a pod, between two of its syncs; a held claim keeps them from starting. Raises MooringsError, OSError."""
        if uid not in self._by_uid:
            return
        async with self._turns[uid]:
            if (pod := self._by_uid.get(uid)) is not None and uid not in self._finished:
                self._look_at(uid)
                await self._endings.hold(pod, self._states[uid])
                await self._pod_volumes.release(pod)

    async def resume(self, uid: str) -> None:
        """Sync a pod that was held, now. Raises whatever a sync does."""
        self._look_at(uid)
        try:
            await self._work_on(uid)
        finally:
            self._look_at(uid)

    @asynccontextmanager
    async def unwired(self) -> AsyncIterator[None]:
        """Stop all pods on the pod network; they get new sandboxes after the block. Raises ApiError, RuntimeFailure."""
        self._starter.is_network_changing = True
        try:
            await self.pods.synced()
            uids = {*self._by_uid, *(sandbox.uid for sandbox in await self._runtime.sandboxes())}
            for error in await asyncio.gather(*map(self._unwire, uids), return_exceptions=True):
                if error:
                    raise error
            yield
        finally:
            self._starter.is_network_changing = False

    async def rewire(self, uids: Collection[str]) -> None:
        """Give some pods new sandboxes, and with them new addresses. Raises ApiError, RuntimeFailure."""
        await self.pods.synced()
        for uid in uids:
            await self._unwire(uid)

    async def _unwire(self, uid: str) -> None:
        pod = self._by_uid.get(uid)
        if pod and (pod["spec"].get("hostNetwork") or is_mover(pod)):
            return
        async with self._turns[uid]:
            self._look_at(uid)
            if pod and uid not in self._finished:
                await self._endings.hold(pod, self._states[uid])
            for sandbox in await self._runtime.sandboxes(uid):
                try:
                    await self._runtime.stop_sandbox(sandbox.id)
                except RuntimeFailure as error:  # a plugin whose DEL fails must not keep the node from leaving it
                    if any(other.ready and other.id == sandbox.id for other in await self._runtime.sandboxes(uid)):
                        raise
                    log.warning("disconnecting a stopped pod failed", pod=sandbox.name, error=str(error))

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        pod = new or old
        assert pod is not None
        uid = uid_of(pod)
        if new is None:
            self._by_uid.pop(uid, None)
            self._cgroups.weights.drop(uid)
            self._terminator.shorten(uid, 0)
            if uid in self._states:
                self._states[uid].unwanted.set()
        else:
            self._by_uid[uid] = new
            if has_ended(new):
                self._cgroups.weights.drop(uid)
            self._statuses.restore(new)
            if old is not None and _only_own_status(old, new):
                return
            if not has_ended(new):
                self._cgroups.weights.count(new)
            if "deletionTimestamp" in new["metadata"]:
                if old is not None and "deletionTimestamp" not in old["metadata"]:
                    self._states[uid].deletion_version = resource_version_of(new)
                self._terminator.shorten(uid, deletion_grace(new))
                self._states[uid].unwanted.set()
        self._look_at(uid)

    def _look_at(self, uid: str) -> None:
        """Have a pod looked at soon, because something of it is new."""
        self._stirred.add(uid)
        self._work.add(uid)

    async def _watch_runtime(self) -> None:
        away, silent = False, RepeatFilter(log.warning)
        while True:
            started = time.monotonic()
            try:
                changed = await self._observer.relist()
                changed, away = (changed | self._by_uid.keys() if away else changed), False  # what failed meanwhile waits for nothing
                await self._logs.link()
            except RuntimeFailure as error:
                silent("runtime does not answer", error=str(error))
                changed, away = set(), True
            self._measures.relists.observe(time.monotonic() - started)
            for uid in changed | (self._observer.uids - self._by_uid.keys()):
                self._look_at(uid)
            await asyncio.sleep(RELIST_SECONDS * self._settings.timing.polling)

    def _evict_over_limit(self, uid: str, message: str) -> bool:
        is_new = self._fail(uid, ("Evicted", message), EVICTION_SECONDS)
        if is_new:
            self._events.event(self._by_uid[uid], "Warning", "Evicted", message)
        return is_new

    def _fail(self, uid: str, verdict: tuple[str, str], grace: float) -> bool:
        """Have a pod failed; return whether that is new. One that is ending already is left alone."""
        pod = self._by_uid.get(uid)
        if pod is None or "deletionTimestamp" in pod["metadata"] or self._states[uid].verdict is not None:
            return False
        self._states[uid].verdict, self._states[uid].grace = verdict, grace
        self._states[uid].unwanted.set()
        self._look_at(uid)
        return True

    async def _watch_leftovers(self) -> None:
        """Have whatever is left here of pods that the API does not know cleaned up."""
        while True:
            left = await asyncio.to_thread(lambda: set(self._volumes.leftovers()) | self._cgroups.leftovers())
            for uid in left.union(self.devices.pods()) - self._by_uid.keys():
                self._look_at(uid)
            try:
                await self._runtime.reap()
            except (RuntimeFailure, OSError) as error:
                log.warning("removing orphaned pods failed", error=str(error))
            await asyncio.sleep(LEFTOVER_SECONDS * self._settings.timing.polling)

    async def _work_on(self, uid: str) -> float | None:
        """Look at a pod; an unexpected failure is in its events, too: the work is done again later each time."""
        try:
            async with self._turns[uid]:
                return await self._sync(uid)
        except (ApiError, RuntimeUnreachable):
            raise  # these pass, and say nothing of the pod
        except Exception as error:
            if (pod := self._by_uid.get(uid)) is not None:
                self._events.event(pod, "Warning", "FailedSync", f"error syncing pod: {str(error) or type(error).__name__}")
            raise

    async def _sync(self, uid: str) -> float | None:
        pod = self._by_uid.get(uid)
        if pod is None:
            await self._terminator.stop_gone(uid)
            await self._terminator.end(uid, keep=False)
            await self.devices.unprepare(uid)
            self._forget(uid)
            return None
        if is_mover(pod):
            return None  # `volumes.mover` runs it
        if uid in self._finished:
            await self._endings.delete(pod)
            return None
        state = self._states[uid]
        if uid not in self._stirred and time.monotonic() < state.next_sync:
            return await self._keep_fresh(pod, state)
        self._stirred.discard(uid)
        state.next_sync = 0
        observed = await self._observer.observe(uid)
        self._observer.acknowledge(uid, observed)
        if "deletionTimestamp" in pod["metadata"]:
            await self._endings.terminate(pod, observed, state)
            self._finished.add(uid)
            await self._endings.delete(pod)
            return None
        if has_ended(pod):
            await self._wind_down(pod, observed, state)
            return None
        if not self._is_admitted(pod) and await self._refuse(pod):
            return None
        return await self._advance(pod, restart_all_containers.seen(pod, observed))

    async def _refuse(self, pod: Object) -> bool:
        """Take a pod, or fail it where the node can't have it; return whether it did. Raises ApiError."""
        metadata, settings = pod["metadata"], self._settings
        found = unsupported(pod, settings.features, apparmor=settings.apparmor) or sysctls.refusal(pod, settings.unsafe_sysctls)
        found = found or next(filter(None, (handler(pod) for handler in self.admit_handlers)), None)
        if found is None:
            node = await self._client.get(NODES, settings.node) if pod_admission.is_choosy(pod) else None
            tier = self.tier_of(pod)
            others = [other for other in self._others(metadata["uid"]) if self._is_admitted(other) and self.tier_of(other) == tier]
            found = pod_admission.refusal(pod, others, settings.allocatable, node)
        if found is None:
            self._states[metadata["uid"]].admitted = True
            return False
        self._events.event(pod, "Warning", *found)
        log.warning("pod rejected", pod=metadata["name"], namespace=metadata["namespace"], reason=found[0], message=found[1])
        self._statuses.want(pod, pod_admission.refused(pod, *found))
        await self._statuses.flush(pod)
        return True

    async def _is_node_ready(self) -> bool:
        """Whether the API has this node as ready. Raises ApiError."""
        return is_ready(await self._client.get(NODES, self._settings.node))

    def _is_admitted(self, pod: Object) -> bool:
        """Whether the pod was admitted, also before a restart of the agent."""
        return self._states[uid_of(pod)].admitted or "startTime" in status_of(pod)

    async def _advance(self, pod: Object, observed: RuntimePodStatus) -> float | None:
        """Do the next steps of a pod that is to run; return when to look again."""
        uid, timing = uid_of(pod), self._settings.timing
        state = self._states[uid]
        pod = self._resizer.grant(pod, state)
        self._probers.watch(pod, observed, state.probes)
        await self._endings.read_last_words(pod, observed, state)
        left = deadline_left(pod, time.time())
        if left is not None and left <= 0 and state.verdict is None:
            state.verdict = ("DeadlineExceeded", "Pod was active on the node longer than the specified deadline")
            self._events.event(pod, "Normal", *state.verdict)
        if state.verdict or finished_phase(pod, observed):
            await self._wind_down(pod, replace(observed, cause=None), state)
            return None
        resized = await self._resizer.apply(pod, observed, state)
        backoff = Backoff(timing.crash_backoff, timing.crash_backoff_max)
        planned = compute_pod_actions(pod, observed, state.views, state.memory, backoff, time.time())
        self._report_delays(pod, planned.delayed, state)
        if not planned.operations:
            self._reporter.report(pod, observed)
            await self._starter.tidy(observed)
            after = _soonest(resized, planned.after, left)
            state.next_sync = math.inf if after is None else time.monotonic() + after
            return await self._keep_fresh(pod, state)
        if observed.sandbox is not None:
            self._reporter.report(pod, observed)
        retry = await self._apply(pod, observed, planned.operations)
        if retry is not None:
            self._reporter.report(pod, restart_all_containers.seen(pod, await self._observer.observe(uid)))
        return AGAIN if retry is None else _soonest(retry, resized, planned.after, left)

    def _report_delays(self, pod: Object, delayed: Sequence[str], state: PodState) -> None:
        """Record once for each failed run that its container is started again later."""
        for name in delayed:
            if state.delays.get(name) != (run := state.memory.counted.get(name, "")):
                state.delays[name] = run
                text = f"Back-off restarting failed container {name} in pod {full_name(pod)}"
                container_event(self._events, pod, name, "Warning", "BackOff", text)

    async def _apply(self, pod: Object, observed: RuntimePodStatus, operations: Sequence[Operation]) -> float | None:
        """Apply operations; return the seconds after which to try again what failed, None when all went well."""
        state = self._states[uid_of(pod)]
        try:
            prepared = await self._pod_volumes.prepare(pod, state)
        except (MooringsError, OSError, TimeoutError) as error:
            return self._pod_volumes.failed(pod, state, error)
        starts = [o for o in operations if isinstance(o, StartContainer)]
        new_sandbox = any(isinstance(o, CreateSandbox) for o in operations)
        devices = await self.devices.prepare(pod, new_sandbox=new_sandbox) if new_sandbox or starts else {}
        if isinstance(devices, float | int):
            await asyncio.gather(*(self._kill(pod, observed, o) for o in operations if isinstance(o, KillContainer)))
            return devices
        retries: list[float | None] = []
        for operation in operations:
            if isinstance(operation, CreateSandbox):
                retries.append(await self._starter.sandbox(pod, observed, operation.attempt))
                self._pod_volumes.keep(pod, prepared)
            elif isinstance(operation, KillContainer):
                await self._kill(pod, observed, operation)
        look = PodSync({**pod, "status": self._reporter.generate(pod, observed)}, observed, state, devices)
        retries += await self._starter.containers(look, starts, prepared)
        return min((r for r in retries if r is not None), default=None)

    async def _kill(self, pod: Object, observed: RuntimePodStatus, operation: KillContainer) -> None:
        container_event(self._events, pod, operation.name, "Normal", "Killing", operation.reason)
        run = next((r for r in observed.runs.get(operation.name, ()) if r.state.id == operation.id), None)
        if run is not None:
            await self._terminator.stop_one(pod, run, operation.grace)

    def _probe_changed(self, uid: str) -> None:
        """Act on what a probe has found out. While a pod is stopped its worker waits for that, and only the status follows."""
        pod, state = self._by_uid.get(uid), self._states.get(uid)
        if pod is not None and state is not None and state.ending is not None:
            self._reporter.report(pod, state.ending)
        else:
            self._look_at(uid)

    async def _keep_fresh(self, pod: Object, state: PodState) -> float | None:
        """See to what is live in a pod that needs nothing else; return when to come back."""
        left = None if state.next_sync == math.inf else max(state.next_sync - time.monotonic(), 0)
        if not self._pod_volumes.has_live(pod):
            return left
        due = await self._pod_volumes.refresh(pod, state)
        return _soonest(left, due)

    async def _wind_down(self, pod: Object, observed: RuntimePodStatus, state: PodState) -> None:
        await self._endings.wind_down(pod, observed, state)
        self._retry_resizes()

    def _others(self, uid: str) -> Iterator[Object]:
        """Yield the other pods of this node that have not ended, each as it is to run."""
        for other, pod in self._by_uid.items():
            if other != uid and not has_ended(pod):
                state = self._states.get(other)
                granted = state.resizing.granted if state else None
                yield pod if granted is None else with_granted(pod, granted)

    def _retry_resizes(self) -> None:
        """There may be room now for what pods ask for."""
        waiting = [uid for uid, state in self._states.items() if state.resizing.pending and uid in self._by_uid]
        self._resizer.grant_waiting((self._by_uid[uid], self._states[uid]) for uid in waiting)
        for uid in waiting:
            self._look_at(uid)

    def _forget(self, uid: str) -> None:
        """Drop everything that was kept of a pod that is gone everywhere."""
        if uid in self._states:
            self._states[uid].removed.set()
            self._states.pop(uid).stop_probes()
        self._pod_volumes.forget(uid)
        self._statuses.forget(uid)
        self._finished.discard(uid)
        self._stirred.discard(uid)
        self._turns.pop(uid, None)
        self._retry_resizes()

    def _drain(self, pod: Object, observed: RuntimePodStatus, grace: float) -> Drain | None:
        """Return what the stop signal of a pod waits for, None where that is nothing."""
        from .endpoint_drain_plan import served_ports, time_limit

        metadata = pod["metadata"]
        services = partial(self._services.by_index, "namespace", metadata["namespace"])
        limit = time_limit(self._settings.kubelet.endpoint_drain_timeout, grace)
        if not limit or observed.sandbox is None or not served_ports(pod, services()):
            return None
        from .endpoint_drain import EndpointDrain

        version = self._states[metadata["uid"]].deletion_version
        return partial(EndpointDrain(self._client, self._runtime, services, pod, observed.sandbox.id, version).wait, limit)

    async def _address(self, pod: Object) -> str:
        return self._starter.address(pod, await self._observer.observe(uid_of(pod)))


def _cgroups(settings: PodSettings) -> PodCgroups:
    return PodCgroups(driver(settings.cgroup, systemd=settings.features.systemd_cgroups), settings.capacity)


def _soonest(*delays: float | None) -> float | None:
    return min((d for d in delays if d is not None), default=None)


def _only_own_status(old: Object, new: Object) -> bool:
    """Whether only what the agent itself writes has changed."""
    keys = ("deletionTimestamp", "deletionGracePeriodSeconds", "labels", "annotations", "finalizers")
    same = old["spec"] == new["spec"] and all(old["metadata"].get(k) == new["metadata"].get(k) for k in keys)
    return same and _foreign(old) == _foreign(new)


def _foreign(pod: Object) -> object:
    """Return what other clients write into a status: readiness gates' conditions, generated claims, the final phase of evicted pods."""
    status = status_of(pod)
    conditions, claims = status.get("conditions") or (), status.get("resourceClaimStatuses")
    return has_ended(pod), claims, {c["type"]: c["status"] for c in conditions if c["type"] not in OWN_CONDITIONS}
