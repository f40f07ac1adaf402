"""The loaded programs of forwarding.c, their maps and their links. Blocking; works in the caller's network namespace."""

import errno
import os
import struct
import time
from collections.abc import Mapping, Sequence
from ipaddress import ip_address, ip_network

from moorings_core.kernel import bpf
from moorings_core.kernel.rtnetlink.wire import mac_bytes
from moorings_proxy.ebpf.maps import packed

from . import flow_table
from .inspection import Clearance, Pod, pod_id

NUMBER = struct.Struct("=I")
POD = struct.Struct("=III6s6s")
PREFIX = struct.Struct("=I16s")
CHANGES = NUMBER.pack(0)
INSPECTED = NUMBER.pack(1)
NEVER = b"\xff" * 8
YES = b"\1"
NO = b"\0"
SWEEP_SECONDS = 30


class Programs:
    """The links are not pinned, so no program outlives the process that watches the rules for it. Methods raise OSError."""

    def __init__(self, loaded: bpf.Loaded, pod_cidrs: Sequence[str]) -> None:
        self._loaded = loaded
        self._pod_cidrs = [ip_network(cidr, strict=False) for cidr in pod_cidrs]
        self.flows = bpf.Map(loaded.maps["flows"], flow_table.END.size, flow_table.FLOW.size)
        self._gate = bpf.Map(loaded.maps["gate"], NUMBER.size, len(NEVER))
        self._pods = bpf.Map(loaded.maps["pods"], 16, POD.size)
        self._uplinks = bpf.Map(loaded.maps["uplinks"], NUMBER.size, 1)
        self._peers = bpf.Map(loaded.maps["peers"], PREFIX.size, 1)
        self._links: dict[int, int] = {}
        self._next_sweep = 0.0

    def changes(self) -> bytes:
        """Return the count of the kernel's changes, to be read before an inspection."""
        return self._gate.get(CHANGES) or NEVER

    def apply(self, clearance: Clearance, changes: bytes) -> None:
        """Let exactly this take the short cut, unless there were further changes."""
        pods = {packed(pod.address): _pod_value(pod) for pod in clearance.pods}
        leaving = {POD.unpack(value)[0] for _, value in self._pods.items().items() - pods.items()}
        if leaving:
            self.close_gate()
        if leaving or time.monotonic() > self._next_sweep:
            flow_table.release(self.flows, {pod_id(pod.link) for pod in clearance.pods} - leaving)
            self._next_sweep = time.monotonic() + SWEEP_SECONDS
        self._attach(clearance)
        _fill(self._pods, pods)
        _fill(self._uplinks, {NUMBER.pack(index): YES for index in clearance.uplinks})
        _fill(self._peers, self._peer_prefixes(clearance))
        self._gate.update({INSPECTED: changes})

    def close_gate(self) -> None:
        """Send new connections and all requests to netfilter."""
        self._gate.update({INSPECTED: NEVER})

    def close(self) -> None:
        """Hand all connections to conntrack, and detach the programs."""
        try:
            self.close_gate()
            flow_table.release(self.flows)
        finally:
            while self._links:
                os.close(self._links.popitem()[1])

    def _peer_prefixes(self, clearance: Clearance) -> dict[bytes, bytes]:
        prefixes = {PREFIX.pack(128 - cidr.max_prefixlen + cidr.prefixlen, packed(str(cidr[0]))): YES for cidr in self._pod_cidrs}
        for address in map(ip_address, clearance.frontends):
            if any(address in cidr for cidr in self._pod_cidrs):
                prefixes[PREFIX.pack(128, packed(str(address)))] = NO
        return prefixes

    def _attach(self, clearance: Clearance) -> None:
        """A pod's link keeps its program, which is idle without an element in `pods`: detaching waits for an RCU grace period."""
        wanted = {pod.link.index: "from_pod" for pod in clearance.pods} | dict.fromkeys(clearance.uplinks, "from_uplink")
        former_uplinks = {NUMBER.unpack(key)[0] for key in self._uplinks.items()} - wanted.keys()
        for index, link in list(self._links.items()):
            if index in former_uplinks or not bpf.interface_of(link):
                os.close(self._links.pop(index))
        for index in wanted.keys() - self._links.keys():
            program, _ = self._loaded.programs[wanted[index]]
            try:
                self._links[index] = bpf.attach_to_ingress(program, index)
            except OSError as error:
                if error.errno != errno.ENODEV:  # its deletion brings another inspection
                    raise


def _pod_value(pod: Pod) -> bytes:
    return POD.pack(pod_id(pod.link), pod.link.index, pod.link.mtu, mac_bytes(pod.mac), mac_bytes(pod.link.mac))


def _fill(target: bpf.Map, wanted: Mapping[bytes, bytes]) -> None:
    actual = target.items()
    target.delete(actual.keys() - wanted.keys())
    target.update(dict(wanted.items() - actual.items()))
