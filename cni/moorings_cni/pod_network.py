"""Pod network of this node: `ports.network.Network` on top of IPAM, veth pairs and port rules. Crash-only: `recover` is the start."""

import asyncio
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Protocol
from weakref import WeakValueDictionary

from moorings_core.base.log import get_logger
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import is_netns
from moorings_core.kernel.rtnetlink import RtnetlinkError
from moorings_core.ports.network import Attachment, AttachmentKey, NetworkError, NotReady, PodRequest

from . import pod_mtu, stale_flows, veth
from .ipam import Ipam
from .masquerade import Masquerade
from .pod_mtu import PodMtu
from .pod_neighbours import PodNeighbours
from .veth import key_text

log = get_logger(__name__)


class PolicyGate(Protocol):
    """Enforces NetworkPolicy on a pod before it starts; implemented in `policy`."""

    async def admit(self, attachment: Attachment) -> None:
        """Return once the policies of a pod that is being attached are enforced. Raises NetworkError."""

    async def forget(self, attachment: Attachment) -> None:
        """Remove the rules of a pod that was detached."""


class PodNetwork:
    """The attachments of this node. Work on the kernel is done in threads; one key is handled by one caller at a time."""

    def __init__(self, ipam: Ipam, masquerade: Masquerade, gate: PolicyGate | None = None, *more_gates: PolicyGate) -> None:
        self.ipam, self.masquerade = ipam, masquerade
        self._gates = [gate, *more_gates] if gate else []
        self.on_reserve: Callable[[], None] = lambda: None
        """Called after each allocation of an address, successful or not."""
        self.mtu = 0
        self._limit = 0
        self._sized: dict[AttachmentKey, PodMtu] = {}
        self.cluster_ranges: Sequence[str] = ()
        """Ranges in which an address without a route of its own is unreachable."""
        self.standby_ranges: Sequence[str] = ()
        """Ranges that are routed to this node, and give new pods no address."""
        self._shares_node = False
        self.neighbours = PodNeighbours(lambda: ipam.attachments.values())
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._wiring: set[AttachmentKey] = set()

    @property
    def ranges(self) -> Sequence[str]:
        """The node's pod ranges."""
        return self.ipam.cidrs

    @property
    def routed_ranges(self) -> Sequence[str]:
        """All ranges in which this node's pods may have addresses."""
        return (*self.ipam.cidrs, *self.standby_ranges)

    async def status(self) -> None:
        """Raises NotReady without a range, without an MTU, without a free address."""
        if not self.ipam.cidrs:
            raise NotReady("this node has no pod range yet")
        if not self.mtu:
            raise NotReady("the link between nodes was not found yet")
        if self.ipam.free <= 0:
            raise NotReady(f"no address left in {', '.join(self.ipam.cidrs)}")

    async def attach(self, pod: PodRequest) -> Attachment:
        """Allocate, record, connect; undone in reverse when a step fails. Raises NetworkError."""
        async with self._lock(pod.key):
            if not self.mtu:
                await self.status()
            try:
                attachment = self._reserve(pod)
            finally:
                self.on_reserve()
            try:
                await self._wire(attachment)
            except (RtnetlinkError, OSError, NetworkError) as error:
                await self._undo(attachment)
                raise NetworkError(f"{key_text(pod.key)}: {error}") from error
            finally:
                self._wiring.discard(pod.key)
            return attachment

    async def detach(self, key: AttachmentKey) -> None:
        """Remove the interface, then release the address: in that order, so that it is never on two pods."""
        async with self._lock(key):
            attachment = self.ipam.get(key)
            if attachment is None:
                return
            await self._remove(attachment)

    async def check(self, key: AttachmentKey) -> Attachment:
        """Compare everything of an attachment with the kernel. Raises NetworkError."""
        async with self._lock(key):
            return await asyncio.to_thread(self._check, key)

    async def collect(self, network: str, valid: Collection[AttachmentKey]) -> None:
        """Detach what is not valid of a network, going on after failures. Raises NetworkError with all of them.

        Source: CNI SPEC 1.1.0, GC: the list is that of the still valid attachments to this network.
        """
        failures: list[str] = []
        mine = {key for key, attachment in self.ipam.attachments.items() if attachment.network == network}
        for key in mine - set(valid):
            try:
                await self.detach(key)
                log.info("stale attachment removed", attachment=key_text(key))
            except (NetworkError, RtnetlinkError, OSError) as error:
                failures.append(f"{key_text(key)}: {error}")
        if failures:
            raise NetworkError("; ".join(failures))

    async def recover(self) -> None:
        """Free what did not survive: attachments without host link or netns, links without attachment."""
        await asyncio.to_thread(self._sweep_orphans)
        await self.sweep()

    async def sweep(self) -> None:
        """Detach pods whose network namespace is gone: their runtime will not ask any more."""
        gone = await asyncio.to_thread(self._vanished)
        for key in gone:
            log.info("network namespace is gone", attachment=key_text(key))
            await self.detach(key)

    async def repair(self) -> None:
        """Restore what another program removed from the node's ends of attachments."""
        done = await asyncio.to_thread(self._repair)
        if done:
            log.warning("pod interfaces were changed by another program, repaired", count=len(done), first=done[0])

    async def resize(self, wanted: PodMtu) -> None:
        """Give running and future pods an MTU. Raises RtnetlinkError, OSError."""
        self.mtu, self._limit = wanted
        for key in {*self._wiring, *self.ipam.attachments}:
            if self._sized.get(key) != wanted:
                async with self._lock(key):
                    await asyncio.to_thread(self._resize, key, wanted)

    def _resize(self, key: AttachmentKey, wanted: PodMtu) -> None:
        attachment = self.ipam.get(key)
        if attachment is None:
            return
        if attachment.host_link and is_netns(attachment.netns) and pod_mtu.apply(attachment, wanted) and attachment.mtu != wanted.link:
            self.ipam.record(replace(attachment, mtu=wanted.link))
        self._sized[key] = wanted

    def _lock(self, key: AttachmentKey) -> asyncio.Lock:
        return self._locks.setdefault(key.container_id, asyncio.Lock())

    def _reserve(self, pod: PodRequest) -> Attachment:
        veth.check_netns(pod.netns)
        if pod.foreign:
            slot, addresses = self.ipam.reserve_foreign(pod.key), pod.addresses
        else:
            if not pod.wire:
                self._lend()
            slot, addresses = self.ipam.reserve(pod.key, addresses=pod.addresses, ranges=pod.ranges, pod=pod.pod)
        self._wiring.add(pod.key)
        attachment = veth.plan(pod, slot, addresses, self.mtu)
        return attachment if pod.wire else replace(attachment, host_link="")

    def share_node(self) -> None:
        """Leave the route to the node's range, and its first address, to another plugin's bridge."""
        self._shares_node = True
        with suppress(NetworkError):  # while a pod of ours has that address, no bridge does
            self.ipam.keep_gateway()

    def _lend(self) -> None:
        if not self.ipam.lends:
            self.ipam.keep_gateway()
            with rtnetlink.connect() as node:
                node.apply([rtnetlink.delete_route(veth.range_route(cidr)) for cidr in self.ipam.cidrs])

    async def _wire(self, attachment: Attachment) -> None:
        """Wire a pod while its policies are found out: it runs, and sends, only when both are done. Raises what either does."""
        admissions = [asyncio.create_task(gate.admit(attachment)) for gate in self._gates]
        try:
            await asyncio.to_thread(self._attach, attachment)
            await asyncio.gather(*admissions)
        except BaseException:
            for admission in admissions:
                admission.cancel()
            raise

    def _attach(self, attachment: Attachment) -> None:
        position = self.ipam.record(attachment)
        size = PodMtu(attachment.mtu, self._limit)
        if attachment.host_link:
            veth.wire(attachment)
            if size.limit:
                pod_mtu.apply(attachment, size)
        self._sized[attachment.key] = size
        self.masquerade.open_ports(attachment)
        self.ipam.sync(position)

    async def _undo(self, attachment: Attachment) -> None:
        """Leave nothing of a failed attach. What cannot be undone stays written down, for DEL to try again."""
        try:
            await self._remove(attachment)
        except (RtnetlinkError, OSError, NetworkError) as error:
            log.warning("undoing a failed attachment failed", attachment=key_text(attachment.key), error=error)

    async def _remove(self, attachment: Attachment) -> None:
        """The address is released last, so that its next pod inherits neither flows nor policies."""
        await asyncio.to_thread(self._unwire, attachment)
        for gate in self._gates:
            await gate.forget(attachment)
        await asyncio.to_thread(self.ipam.release, attachment.key)

    def _unwire(self, attachment: Attachment) -> None:
        self.masquerade.close_ports(attachment)
        if attachment.host_link:
            veth.unwire(attachment)
        self.neighbours.forget(attachment)
        self._sized.pop(attachment.key, None)
        # Another IPAM plugin may have given the address out again before a spooled DEL arrives.
        in_use = {address for other in self.ipam.attachments.values() if other.key != attachment.key for address in other.addresses}
        stale_flows.delete_of_addresses(set(attachment.addresses) - in_use)

    def _check(self, key: AttachmentKey) -> Attachment:
        attachment = self.ipam.get(key)
        if attachment is None:
            raise NetworkError(f"{key_text(key)} is not attached")
        wrong: list[str] = []
        if attachment.host_link:
            with rtnetlink.connect() as node:
                wrong = veth.host_differences(self.neighbours.current(attachment), node)
            wrong += veth.pod_differences(attachment)
        wrong += [] if self.masquerade.intact() else ["the pod rules in nftables were changed"]
        if wrong:
            raise NetworkError(f"{key_text(key)}: {'; '.join(wrong)}")
        return attachment

    def _sweep_orphans(self) -> None:
        known = {a.host_link for a in self.ipam.attachments.values()}
        names = veth.orphans(sorted(known))
        with rtnetlink.connect() as node:
            node.apply([rtnetlink.delete_link(name=name) for name in names])
            links = {link.name for link in node.links()}
        if names:
            log.info("orphan links removed", count=len(names))
        for attachment in self.ipam.attachments.values():
            if attachment.host_link and attachment.host_link not in links:
                log.info("attachment without link released", attachment=key_text(attachment.key))
                self._unwire(attachment)
                self.ipam.release(attachment.key)

    def _vanished(self) -> Sequence[AttachmentKey]:
        settled = [a for a in self.ipam.attachments.values() if a.key not in self._wiring]
        return [a.key for a in settled if not is_netns(a.netns)]

    def _repair(self) -> Sequence[str]:
        settled = [a for a in self.ipam.attachments.values() if a.host_link and a.key not in self._wiring]
        self.neighbours.poll(settled)
        current = [self.neighbours.current(attachment) for attachment in settled]
        return veth.repair(current, () if self.ipam.lends or self._shares_node else self.routed_ranges, self.cluster_ranges)
