"""IPAM: addresses of pods on this node. Each attachment has a slot, and the slot's address in each of the node's pod ranges.

The ranges of a node are one of each family, or blocks that come and go (see `pod_cidr_blocks`), each of one range of each family. A
block's slots begin at its base, so that slots stay what they are whatever happens to other blocks.

Everything is in memory; the journal brings it back. A slot is taken before anything is wired and given back after everything
is unwired, so a crash in between can leave a slot taken (found and freed by `PodNetwork.recover`) and never one taken twice.
"""

import threading
from bisect import bisect_left
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict
from ipaddress import ip_address, ip_network

from moorings_core.base import release
from moorings_core.ports.network import Attachment, AttachmentKey, Bandwidth, NetworkError, NotReady, PortMapping

from .journal import Entry, Journal

Block = tuple[str, ...]
"""Ranges of one size, one of each family."""
MAX_SLOTS = 1 << 16
COMPACT_AT = 1000
MAX_STICKY_NAMES = 1000
"""Pod names whose address is reserved for the next pod of that name while others are free."""
GATEWAY_SOURCE = AttachmentKey("moorings-gateway", "lo")
"""The journal has the addresses of `gateway_address` as an attachment, so that no pod gets them"""


class Ipam:
    """The attachments of this node, by key; fresh: this is the first start after a boot. Thread-safe."""

    def __init__(self, journal: Journal, boot: str, *, sticky: bool = False) -> None:
        """boot identifies this boot of the machine: attachments of an earlier one are gone.

        sticky: a pod gets the address that a pod of the same name had on this node before, unless it was needed for another.
        """
        self.sticky = sticky
        self._names: dict[str, int] = {}
        self._journal, self._boot = journal, boot
        self._lock = threading.Lock()
        self._known: dict[AttachmentKey, Attachment] = {}
        self._reserved: dict[AttachmentKey, int] = {}
        self._slots: set[int] = set()
        self._gateway = False
        self._next = 1
        self._blocks: dict[int, Block] = {}
        self._all: list[int] = []
        self._unrecorded: list[AttachmentKey] = []
        """Releases that the disk has refused"""
        self.fresh = True
        self._recover()

    def _recover(self) -> None:
        for entry in self._journal.load():
            if "boot" in entry:
                release.require_format("cni", entry.get("format"), self._journal.path)
                self.fresh = entry["boot"] != self._boot
                blocks = entry.get("blocks", {"0": entry["cidrs"]})
                self._blocks = {int(base): tuple(block) for base, block in blocks.items() if block}
                self._next = max(self._next, int(entry.get("next", 1)))
                self._names = dict(entry.get("names", {})) if self.sticky else {}
            elif "add" in entry and not self.fresh:
                attachment = attachment_of(entry)
                self._next = self._next if attachment.foreign or attachment.key in self._known else attachment.slot + 1
                self._known[attachment.key] = attachment
            elif "delete" in entry:
                gone = self._known.pop(AttachmentKey(*entry["delete"]), None)
                if self.sticky and gone and gone.pod and not gone.foreign:
                    self._remember(gone)
        self._slots = {attachment.slot for attachment in self._known.values()}
        self._gateway = any(not a.host_link and not a.foreign for a in self._known.values())
        self._slots |= {1} if self._gateway else set()
        self._all = _slots_of(self._blocks)
        self._compact()

    def _compact(self) -> None:
        head: Entry = {"boot": self._boot, "cidrs": list(self.cidrs), "next": self._next, "format": release.FORMATS["cni"]}
        head |= {"blocks": {str(base): list(block) for base, block in self._blocks.items()}}
        head |= {"names": self._names} if self.sticky else {}
        self._journal.rewrite([head, *map(entry_of, self._known.values())])

    def use(self, cidrs: Sequence[str]) -> None:
        """Allocate from these ranges from now on, one of each family. Existing allocations stay."""
        with self._lock:
            if cidrs and self._blocks != {0: tuple(cidrs)}:
                self._set({0: tuple(cidrs)})

    def add(self, block: Block) -> None:
        """Allocate from one more block. Idempotent."""
        size = capacity(block) + 2
        with self._lock:
            if block in self._blocks.values():
                return
            taken = {slot // size for slot in self._slots if slot < MAX_SLOTS} | {base // size for base in self._blocks}
            base = next(number for number in range(len(taken) + 1) if number not in taken) * size
            if base + size > MAX_SLOTS:
                raise NetworkError(f"a node has at most {MAX_SLOTS // size} blocks of {size} addresses")
            self._set(self._blocks | {base: block})

    def drop(self, block: Block) -> bool:
        """Stop allocating from a block, if no pod has an address of it; return whether it was removed, durably."""
        with self._lock:
            base = next((base for base, held in self._blocks.items() if held == block), None)
            if base is None:
                return True
            mine = range(base, base + capacity(block) + 2)
            if any(slot in mine for slot in self._slots):
                return False
            self._names = {name: slot for name, slot in self._names.items() if slot not in mine}
            self._set({b: held for b, held in self._blocks.items() if b != base})
            return True

    def _set(self, blocks: dict[int, Block]) -> None:
        self._blocks, self._all = blocks, _slots_of(blocks)
        self._compact()

    @property
    def blocks(self) -> tuple[Block, ...]:
        """The blocks to allocate from."""
        return tuple(self._blocks.values())

    @property
    def cidrs(self) -> tuple[str, ...]:
        """The ranges of all blocks."""
        return tuple(cidr for block in self._blocks.values() for cidr in block)

    def unused(self) -> list[Block]:
        """Return the blocks of which no pod has an address."""
        with self._lock:
            sizes = {base: capacity(block) + 2 for base, block in self._blocks.items()}
            return [self._blocks[base] for base in sizes if not any(base <= slot < base + sizes[base] for slot in self._slots)]

    @property
    def attachments(self) -> Mapping[AttachmentKey, Attachment]:
        """A copy of the pods' attachments."""
        with self._lock:
            attachments = dict(self._known)
        attachments.pop(GATEWAY_SOURCE, None)
        return attachments

    def get(self, key: AttachmentKey) -> Attachment | None:
        """Return one attachment, or None."""
        with self._lock:
            return self._known.get(key)

    @property
    def free(self) -> int:
        """How many more pods fit."""
        with self._lock:
            return len(self._all) - sum(slot < MAX_SLOTS for slot in self._slots)

    def reserve(
        self, key: AttachmentKey, *, addresses: Sequence[str] = (), ranges: Sequence[str] = (), pod: str = ""
    ) -> tuple[int, tuple[str, ...]]:
        """Take a slot; return it with its addresses. Raises NotReady when there is none, NetworkError for a known key.

        addresses: exactly the slot that has these; ranges: only slots with an address in each of them. The search goes on from
        the last one taken, so that an address rests as long as possible before it is used again; where addresses are sticky, a
        pod gets what one of its name had before, and others get that last.
        """
        with self._lock:
            self._refuse_known(key)
            if not self._all:
                raise NotReady("this node has no pod range yet")
            slot = self._asked_for(addresses) if addresses else self._choose(ranges, pod)
            if not slot:
                where = ", ".join(ranges or self.cidrs)
                raise NotReady(
                    f"no address left in {where}: all {len(self._all)} are in use" if not ranges else f"no address left in {where}"
                )
            self._slots.add(slot)
            self._reserved[key] = slot
            self._next = slot + 1
            return slot, self._addresses(slot)

    @property
    def lends(self) -> bool:
        """Whether addresses of these ranges are given to what other plugins wire: the ranges lead there, then."""
        return self._gateway

    def keep_gateway(self) -> None:
        """Reserve the first address of each range as gateway for interfaces that other plugins create. Raises NetworkError."""
        with self._lock:
            if len(self._blocks) > 1 or 0 not in self._blocks:
                raise NetworkError("addresses of blocks are not lent to other plugins: a gateway address can serve only one range")
            if 1 in self._slots and not self._gateway:
                raise NetworkError(f"the first addresses of {', '.join(self.cidrs)}, for a gateway, are in use")
            self._gateway = True
            self._slots.add(1)

    @property
    def gateway_source(self) -> tuple[str, ...]:
        """What `reserve_gateway_source` has last returned since the node booted."""
        known = self.get(GATEWAY_SOURCE)
        return known.addresses if known else ()

    def reserve_gateway_source(self) -> tuple[str, ...]:
        """Return the addresses of the node's Ingress gateway; the first call takes the last free slot. Raises NotReady, OSError."""
        with self._lock:
            known = self._known.get(GATEWAY_SOURCE)
            if known and self._has(known):
                return known.addresses
            free = (slot for slot in reversed(self._all) if slot not in self._slots)
            slot = known.slot if known and known.slot in self._all else next(free, None)
            if slot is None:
                raise NotReady(f"no address left in {', '.join(self.cidrs)}: move a pod to another node")
            source = _gateway_source(slot, self._addresses(slot))
            self._record_releases()
            position = self._journal.append(entry_of(source))
            if known:
                self._slots.discard(known.slot)
            self._slots.add(slot)
            self._known[GATEWAY_SOURCE] = source
        self.sync(position)
        return source.addresses

    def gateway_source_in(self, cidrs: Sequence[str]) -> list[str]:
        """Return the gateway's addresses in the ranges of a swap. It keeps its slot when the ranges change, so no pod has them."""
        known = self.get(GATEWAY_SOURCE)
        return [address(cidr, known.slot) for cidr in cidrs if known and known.slot <= capacity([cidr])]

    def _has(self, attachment: Attachment) -> bool:
        """A Node that registers again may get other ranges."""
        return attachment.slot in self._all and self._addresses(attachment.slot) == attachment.addresses

    def reserve_foreign(self, key: AttachmentKey) -> int:
        """Reserve a slot without an address of this node's ranges: for an interface whose addresses another IPAM plugin allocates."""
        with self._lock:
            self._refuse_known(key)
            slot = next(s for s in range(MAX_SLOTS, 2 * MAX_SLOTS) if s not in self._slots)
            self._slots.add(slot)
            self._reserved[key] = slot
            return slot

    def _refuse_known(self, key: AttachmentKey) -> None:
        if key in self._known or key in self._reserved:
            raise NetworkError(f"{key.interface} of {key.container_id} is attached already")

    def _asked_for(self, addresses: Sequence[str]) -> int:
        found = [(base, slot_of(cidr, asked)) for asked in addresses for base, block in self._blocks.items() for cidr in block]
        slots = {base + slot for base, slot in found if slot}
        if len(slots) != 1:
            raise NetworkError(f"{', '.join(addresses)}: not an address of each of this node's ranges {', '.join(self.cidrs)}")
        (slot,) = slots
        if slot in self._slots:
            raise NetworkError(f"{', '.join(addresses)} is in use")
        return slot

    def _choose(self, ranges: Sequence[str], pod: str) -> int:
        before = self._names.get(pod, 0)
        if before and before not in self._slots and not ranges and before in self._all:
            return before
        free = (s for s in self._from(self._next) if s not in self._slots and self._inside(s, ranges))
        holders = {slot: name for name, slot in self._names.items()}
        reserved: dict[str, int] = {}
        for slot in free:
            if slot not in holders:
                return slot
            reserved[holders[slot]] = slot
        return reserved[_first_of_largest_namespace(reserved)] if reserved else 0

    def _remember(self, attachment: Attachment) -> None:
        self._names = {name: slot for name, slot in self._names.items() if slot != attachment.slot}
        self._names[attachment.pod] = attachment.slot
        if len(self._names) > MAX_STICKY_NAMES:
            del self._names[_first_of_largest_namespace(self._names)]

    def _from(self, start: int) -> list[int]:
        place = bisect_left(self._all, start)
        return self._all[place:] + self._all[:place]

    def _inside(self, slot: int, ranges: Sequence[str]) -> bool:
        mine = [ip_address(a) for a in self._addresses(slot)] if ranges else []
        return all(any(a in ip_network(r, strict=False) for a in mine) for r in ranges)

    def _addresses(self, slot: int) -> tuple[str, ...]:
        base = max(base for base in self._blocks if base <= slot)
        return tuple(address(cidr, slot - base) for cidr in self._blocks[base])

    def record(self, attachment: Attachment) -> int:
        """Record an attachment before its interface is created, or a change of it; return the position to pass to `sync`."""
        with self._lock:
            self._record_releases()  # else the journal could give one slot to two pods
            position = self._journal.append(entry_of(attachment))
            self._known[attachment.key] = attachment
            self._reserved.pop(attachment.key, None)
            return position

    def sync(self, position: int) -> None:
        """Return once the entry at position is durable."""
        self._journal.sync(position)

    def release(self, key: AttachmentKey) -> None:
        """Release a slot. Does nothing for an unknown key."""
        with self._lock:
            slot = self._reserved.pop(key, 0)
            known = self._known.pop(key, None)
            self._slots.discard(known.slot if known else slot)
            if known:
                if self.sticky and known.pod and not known.foreign:
                    self._remember(known)
                self._unrecorded.append(key)
                with suppress(OSError):  # pods have to go to make room on a full disk; the next `record` reports it
                    self._record_releases()
                    if self._journal.lines > COMPACT_AT + 2 * len(self._known):
                        self._compact()

    def _record_releases(self) -> None:
        while self._unrecorded:
            self._journal.append({"delete": list(self._unrecorded[-1])})
            self._unrecorded.pop()


def _gateway_source(slot: int, addresses: tuple[str, ...]) -> Attachment:
    """No release sweeps this away: its namespace exists, it has no link, and no runtime collects its network."""
    return Attachment(
        GATEWAY_SOURCE, "/proc/self/ns/net", addresses, gateways=(), mac="", mtu=0, host_link="", host_mac="", index=0, slot=slot,
        foreign=True, network=GATEWAY_SOURCE.container_id,
    )  # fmt: skip


def _first_of_largest_namespace(pods: Collection[str]) -> str:
    """Return the pod that loses its sticky address: a namespace with many short-lived pods must not displace the others."""
    counts = Counter(pod.partition("/")[0] for pod in pods)
    return max(pods, key=lambda pod: counts[pod.partition("/")[0]])


def capacity(cidrs: Sequence[str]) -> int:
    """Return how many pods fit into all ranges: the first and the last address of each are not given out."""
    return min((min(ip_network(cidr).num_addresses, MAX_SLOTS) - 2 for cidr in cidrs), default=0)


def address(cidr: str, slot: int) -> str:
    """Return the slot's address in a range."""
    return str(ip_network(cidr).network_address + slot)


def slot_of(cidr: str, asked: str) -> int:
    """Return the slot that has an address in a range; 0 where it is not in it."""
    network, ip = ip_network(cidr), ip_address(asked.partition("/")[0])
    slot = int(ip) - int(network.network_address) if ip.version == network.version and ip in network else 0
    return slot if 0 < slot <= capacity([cidr]) else 0


def entry_of(attachment: Attachment) -> Entry:
    """Return the journal entry of an attachment."""
    fields = asdict(attachment)
    return {"network": fields.pop("network"), "add": fields}


def attachment_of(entry: Entry) -> Attachment:
    """Return the attachment that a journal entry describes."""
    added = entry["add"]
    fields: Entry = dict(added) | {
        "key": AttachmentKey(*added["key"]), "addresses": tuple(added["addresses"]), "gateways": tuple(added["gateways"]),
        "ports": tuple(PortMapping(**port) for port in added["ports"]), "bandwidth": Bandwidth(**added.get("bandwidth", {})),
        "network": str(entry.get("network", "")),
    }  # fmt: skip
    return Attachment(**fields)


def _slots_of(blocks: Mapping[int, Block]) -> list[int]:
    return [slot for base in sorted(blocks) for slot in range(base + 1, base + 1 + capacity(blocks[base]))]
