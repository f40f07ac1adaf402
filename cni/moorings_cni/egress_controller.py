"""Keeps a node's part of the egress addresses: Namespaces, Nodes and Leases in; rules, the tunnel, a Node annotation and Events out."""

import asyncio
import time
from collections.abc import Callable, Iterable
from contextlib import suppress

from moorings_core.base import problems
from moorings_core.base.component_helpers.egress_addresses import LEASE_NAMESPACE, holder_of, leased_address, parse, requested, trimmed
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import LEASES, NAMESPACES, NODES
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.nftables import NftablesError
from moorings_core.kernel.rtnetlink import RtnetlinkError
from moorings_core.network.peers import PeerView, facts, resolve_peers
from moorings_core.ports.errors import ApiError, NotFound, reason_of
from moorings_core.ports.network import EGRESS_HELD, EGRESS_LEASE, Attachment, AttachmentKey, NetworkError, Peer
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, annotations_of, name_of, resource_version_of

from . import egress_tunnel, stale_flows
from .egress_addresses import Notice, find_gateways
from .egress_plan import EgressPlan, namespace_of, plan
from .masquerade import Masquerade

log = get_logger(__name__)
PATIENCE = 2.0
"""Seconds to wait for the API"""
REPEAT_SECONDS = 1800.0
"""Events expire after an hour, so those that still hold are repeated"""
GRACE_SECONDS = 3.0
"""A warning waits this long: a new address has no holder for a moment"""
TOPIC = "egress addresses"


class EgressController:
    """A `pod_network.PolicyGate`: a pod starts only when its egress address is in force."""

    def __init__(self, context: NodeContext, nodes: Informer, masquerade: Masquerade, pod_mtu: Callable[[], int]) -> None:
        """pod_mtu: returns 0 until the node's rules have been written."""
        self._context = context
        self._nodes = nodes
        self._masquerade = masquerade
        self._pod_mtu = pod_mtu
        self._namespaces = Informer(context.client, NAMESPACES, transform=trimmed)
        self._leases = Informer(context.client, LEASES, LEASE_NAMESPACE, labels=EGRESS_LEASE)
        self._events = EventRecorder(context.client, "moorings-cni", context.name)
        self._annotated: dict[str, Object] = {}
        self._pods: dict[AttachmentKey, Attachment] = {}
        self._view: PeerView | None = None
        self._node_changes = 0
        self._plan = EgressPlan()
        self._on_interfaces: list[str] = []
        self._flows_checked: object = None
        self._due: dict[Notice, float] = {}
        self._is_idle = False
        self._turn = asyncio.Lock()
        self._woken = asyncio.Event()
        self._applied = asyncio.Event()
        self._in_use = asyncio.Event()
        self._recovered = asyncio.Event()
        self._namespaces.on_change(self._namespace_changed)
        self._leases.on_change(lambda old, new: self.wake())
        nodes.on_change(self._node_changed)

    async def run(self) -> None:
        """Serve until cancelled. Leases are watched only in clusters that use egress addresses."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._namespaces.run())
            tasks.create_task(self._keep())
            tasks.create_task(self._report())
            await self._in_use.wait()
            tasks.create_task(self._leases.run())
            tasks.create_task(self._events.run())

    async def recover(self, attachments: Iterable[Attachment]) -> None:
        """Prepare the first write of the node's rules. If the kernel has egress addresses, this waits for the API: they would be lost."""
        self._pods = {attachment.key: attachment for attachment in attachments}
        must_wait = await asyncio.to_thread(self._masquerade.has_egress_elements)
        with suppress(TimeoutError):
            async with asyncio.timeout(None if must_wait else PATIENCE):
                await self._namespaces.synced(float("inf"))
                if self._annotated:
                    await self._nodes.synced(float("inf"))
                    await self._leases.synced(PATIENCE)
        await self._update()
        self._recovered.set()

    def wake(self) -> None:
        """Compare with the kernel soon."""
        self._woken.set()

    async def admit(self, attachment: Attachment) -> None:
        """Put a new pod's egress address in force. Raises NetworkError: then the pod must not start."""
        self._pods[attachment.key] = attachment
        if name := namespace_of(attachment):
            await self._refresh(name)
        if name in self._annotated or self._plan.pods.keys() & attachment.addresses:
            await self._update()

    async def forget(self, attachment: Attachment) -> None:
        """Remove a pod's rules, before its address is used again. Raises NetworkError."""
        self._pods.pop(attachment.key, None)
        if self._plan.pods.keys() & attachment.addresses or namespace_of(attachment) in self._annotated:
            await self._update()

    async def _refresh(self, name: str) -> None:
        """Read a Namespace: the watch may be behind an annotation that was set just before the pod was created."""
        try:
            async with asyncio.timeout(PATIENCE):
                namespace = trimmed(await self._context.client.get(NAMESPACES, name))
        except NotFound:
            return
        except (ApiError, OSError, TimeoutError) as error:
            if self._namespaces.get(name) is None:
                raise NetworkError(f"the egress addresses of namespace {name} can't be read: {reason_of(error)}") from error
            log.warning("reading the Namespace of a new pod failed, using the watch's", namespace=name, error=reason_of(error))
            return
        if requested(namespace) and _version(namespace) > _version(self._namespaces.get(name)):
            self._namespace_changed(None, namespace)

    def _namespace_changed(self, old: Object | None, new: Object | None) -> None:
        name = name_of(new or old or {})
        known = self._annotated.get(name)
        if new and _version(new) < _version(known) and _version(new) > _version(old):
            return  # `_refresh` was ahead of the watch
        self._annotated.pop(name, None)
        if new and requested(new):
            self._annotated[name] = new
            self._in_use.set()
        if requested(known) != requested(new):
            self.wake()

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        if not self._annotated or facts(old) != facts(new):
            self._view = None
            self._node_changes += 1
            if self._annotated:
                self.wake()

    async def _keep(self) -> None:
        await self._recovered.wait()
        while await self._woken.wait():
            self._woken.clear()
            try:
                await self._update()
            except (NetworkError, RtnetlinkError, OSError) as error:
                _report_problem(error)

    async def _update(self) -> None:
        """Raises NetworkError if the rules can't be written. Without the tunnel they drop, so its failure is only reported."""
        async with self._turn:
            if self._is_idle and not self._annotated:
                return
            requests = {name: parse(requested(namespace)) for name, namespace in self._annotated.items()}
            view = await self._peers() if requests else PeerView(Peer(self._context.name, (), ()), (), {})
            listed = {address for request in requests.values() for address in request.addresses}
            on_interfaces = sorted(listed & await asyncio.to_thread(_own_addresses))
            leases = {leased_address(lease): holder_of(lease) for lease in self._leases.items.values()}
            gateways = find_gateways(view.own, on_interfaces, view.peers, leases)
            desired = plan(requests, gateways, self._pods.values(), self._context.config.cloud.backend)
            self._is_idle = False
            await asyncio.to_thread(self._masquerade.set_egress, desired.elements(view.peers) if requests else {})
            self._plan = desired
            if (mtu := self._pod_mtu()) and await asyncio.to_thread(self._route, desired, view, mtu):
                self._is_idle = not requests
            self._on_interfaces = on_interfaces
            self._applied.set()

    async def _peers(self) -> PeerView:
        mine = self._nodes.get(self._context.name)
        if mine is None:
            return PeerView(Peer(self._context.name, self._context.addresses, ()), (), {})
        if self._view is None:
            cidrs = self._context.pod_cidrs
            changes = self._node_changes
            view = await asyncio.to_thread(resolve_peers, mine, list(self._nodes.items.values()), self._context.addresses, cidrs)
            self._view = view if changes == self._node_changes else None
            return view
        return self._view

    def _route(self, desired: EgressPlan, view: PeerView, mtu: int) -> bool:
        """Return whether the tunnel is as it should be."""
        try:
            if tunnel := desired.tunnel(view.own, view.peers, mtu):
                egress_tunnel.ensure(tunnel)
            else:
                egress_tunnel.remove()
        except (NetworkError, RtnetlinkError, NftablesError, OSError) as error:
            _report_problem(error)
            return False
        problems.clear("network", TOPIC)
        if self._flows_checked != (bindings := (desired.sources(), desired.held)) and self._in_use.is_set():
            stale_flows.delete_with_former_egress(*bindings)
            self._flows_checked = bindings
        return True

    async def _report(self) -> None:
        """Tell other nodes and users what is in force; apart from `_keep`, which must not wait for the API."""
        while await self._applied.wait():
            self._applied.clear()
            self._record_events(time.monotonic())
            mine = self._nodes.get(self._context.name)
            held = ",".join(self._on_interfaces)
            if mine and self._namespaces.has_synced and annotations_of(mine).get(EGRESS_HELD, "") != held:
                try:
                    await self._context.client.patch(
                        NODES, self._context.name, "", {"metadata": {"annotations": {EGRESS_HELD: held or None}}}
                    )
                except (ApiError, OSError, TimeoutError) as error:
                    log.warning("publishing the node's egress addresses failed, retrying", error=str(error))
                    self._is_idle = False

    def _record_events(self, now: float) -> None:
        self._due = {notice: self._due.get(notice, now + GRACE_SECONDS * (notice.type == "Warning")) for notice in self._plan.notices}
        for notice, due in self._due.items():
            if due <= now and (namespace := self._annotated.get(notice.namespace)):
                self._events.event(namespace, notice.type, notice.reason, notice.message)
                self._due[notice] = now + REPEAT_SECONDS


def _report_problem(error: Exception) -> None:
    log.warning("updating egress addresses failed", error=str(error))
    problems.report("network", f"egress addresses don't work: {error}", TOPIC)


def _version(namespace: Object | None) -> int:
    return int(resource_version_of(namespace) or 0) if namespace else 0


def _own_addresses() -> set[str]:
    with rtnetlink.connect() as connection:
        return {str(entry.address.ip) for entry in connection.addresses() if not entry.scope}
