"""Throughput, new connections and round trips through a Service to another node, beside the reference CNI plugins with kube-proxy.

Run: python -m tests.bench.bench_reference [TRANSPORT ...] [--plugin ptp] [--cpu]; `scripts/upstream.sh kube-proxy` builds the peer.
Each transport takes about 25 s. --cpu counts by seconds of the client's and server's CPU, for a busy machine; it misses wireguard's work.
--short-cut measures the ebpf proxy with podSockets and shortCut, instead of the default one.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TypeVar

from moorings_core.kernel import bpf
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ProxySettings, ServiceEntry, ServicePort
from moorings_proxy.ebpf import EbpfProxy
from moorings_proxy.nftables import NftablesProxy
from tests.bench import reference_network
from tests.bench.bench_kube_proxy import KUBE_PROXY
from tests.bench.bench_paths import IPERF, MODES, PORT, VIRTUAL, Fabric, in_cgroup, serving
from tests.bench.rounds import ROUNDS, alternate, compare
from tests.netns.cni.cni_support import until
from tests.support.forwarding import forwarded_packets
from tests.support.traffic import ask_tcp

T = TypeVar("T")
SECONDS = 1
BURST, BURSTS = 200, 20
ACCEPTING = 7778
PORTS = (PORT, IPERF, ACCEPTING)
RESET_ON_CLOSE = struct.pack("ii", 1, 0)


def build_ours(stack: ExitStack, directory: Path, transport: str, cgroup: str = "") -> tuple[str, str, int]:
    """Return the namespaces of a pod on each node, and their MTU. The agents are stopped: they would share this process's lock.

    With the cgroup of the clients, the nodes get the ebpf proxy and its short cut.
    """
    fabric = Fabric(directory, backend=transport)
    stack.callback(fabric.close)
    client, server = (node.pod().add() for node in fabric.nodes)
    for node in fabric.nodes:
        node.stop()
        ports = tuple(ServicePort("TCP", port, 0, (Endpoint(server.ip, port, node is server.node),)) for port in PORTS)
        settings = ProxySettings(("10.64.0.0/16",), ("10.96.0.0/12",), (node.address,), node.path)
        if cgroup:
            own_cgroup = cgroup if node is client.node else _new_cgroup(stack, node.netns)
            proxy = EbpfProxy(replace(settings, cgroup=own_cgroup, pod_sockets=True), short_cut=True)
            stack.callback(lambda node=node: print(f"{node.name}: {forwarded_packets(node.path)} packets missed the short cut"))
        else:
            proxy = NftablesProxy(settings)
        stack.callback(_remove, proxy)
        asyncio.run(proxy.sync({Key("default", "measured"): ServiceEntry(ports, (VIRTUAL,))}))
    return client.path, server.path, _mtu(client.path)


def _remove(proxy: NftablesProxy) -> None:
    asyncio.run(proxy.handover())
    asyncio.run(proxy.close())


def _new_cgroup(stack: ExitStack, name: str) -> str:
    directory = bpf.cgroups() / f"bench{os.getpid()}{name}"
    directory.mkdir()
    stack.callback(directory.rmdir)
    return directory.name


def _within(cgroup: str, work: Callable[[], T]) -> T:
    """Move this process to a side's cgroup first, if it has one: the peer's sockets must not meet our programs."""
    if cgroup:
        (bpf.cgroups() / cgroup / "cgroup.procs").write_text(str(os.getpid()))
    return work()


def _mtu(netns: str) -> int:
    return int(json.loads(subprocess.check_output(["nsenter", f"--net={netns}", "ip", "-j", "link", "show", "eth0"]))[0]["mtu"])


def throughput(client: str, *, by_cpu: bool) -> float:
    """Return the Gbit/s of one TCP stream."""
    command = ["nsenter", f"--net={client}", "iperf3", "-c", VIRTUAL, "-p", str(IPERF), "-t", str(SECONDS), "-J"]

    def attempt() -> dict | None:  # the server listens again only a moment after each run
        result = json.loads(subprocess.run(command, capture_output=True, timeout=60, check=False).stdout)
        return None if "error" in result else result["end"]

    end = until(attempt, 30, "iperf3")
    cores = (end["cpu_utilization_percent"]["host_total"] + end["cpu_utilization_percent"]["remote_total"]) / 100
    return float(end["sum_received"]["bits_per_second"]) / 1e9 / (cores if by_cpu else 1)


def rate(client: str, step: Callable[[], None], *, by_cpu: bool) -> float:
    """Return how often a step is done per second, in a short burst."""
    clock = time.thread_time if by_cpu else time.perf_counter

    def work() -> float:
        start = clock()
        for _ in range(BURST):
            step()
        return BURST / (clock() - start)

    return call_in(client, work)


def connect_and_reset(listener: socket.socket) -> None:
    """A reset leaves no TIME_WAIT behind."""
    with socket.socket() as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET_ON_CLOSE)
        connection.connect((VIRTUAL, ACCEPTING))
        accepted, _ = listener.accept()
    accepted.close()


def round_trip(client: socket.socket, server: socket.socket) -> None:
    client.send(b"?")
    server.send(server.recv(1))
    client.recv(1)


def in_bursts(sides: Mapping[str, Callable[[], float]]) -> dict[str, list[float]]:
    """The machine's speed changes within a second, so a round's value is the median of many bursts that alternate too."""
    rounds = [alternate(sides, BURSTS) for _ in range(ROUNDS)]
    return {name: [statistics.median(samples[name]) for samples in rounds] for name in sides}


def measure(transport: str, plugin: str, table: str, *, by_cpu: bool, short_cut: bool = False) -> None:
    """Print the figures of a transport."""
    with ExitStack() as stack:
        cgroups = {name: _new_cgroup(stack, name) if short_cut else "" for name in ("ours", "peer")}
        *ours, mtu = build_ours(stack, Path(stack.enter_context(tempfile.TemporaryDirectory())), transport, cgroups["ours"])
        if short_cut:
            stack.callback(_within, stack.enter_context(in_cgroup()), lambda: None)  # from there it returns to where it was
        sides = {"ours": ours, "peer": reference_network.build(stack, transport, plugin, mtu, table)}
        streams, connections, trips = {}, {}, {}
        for name, (client, server) in sides.items():
            stack.enter_context(serving(server))
            listener = stack.enter_context(call_in(server, partial(socket.create_server, ("", ACCEPTING))))
            _within(cgroups[name], partial(ask_tcp, client, VIRTUAL, PORT, timeout=30))
            streams[name] = partial(throughput, client, by_cpu=by_cpu)
            connections[name] = partial(rate, client, partial(connect_and_reset, listener), by_cpu=by_cpu)
            near = stack.enter_context(call_in(client, partial(socket.create_connection, (VIRTUAL, ACCEPTING))))
            far = stack.enter_context(listener.accept()[0])
            trips[name] = partial(rate, client, partial(round_trip, near, far), by_cpu=by_cpu)
            for works in (streams, connections, trips):
                works[name] = partial(_within, cgroups[name], works[name])
        variant = f"`{transport}`, short cut" if short_cut else f"`{transport}`"
        for what, unit, samples, mark in (
            ("TCP", "Gbit/s", alternate(streams), 1.0),
            ("new connections", "/s", in_bursts(connections), 1.3 if short_cut else 1.05),
            ("round trips", "/s", in_bursts(trips), 1.05),
        ):
            name = f"{what} through a Service to another node, {variant}{', per CPU second' if by_cpu else ''}"
            compare(name, unit, samples["ours"], f"{plugin} plugin and kube-proxy", samples["peer"], budget=f">= {mark} x")


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("transports", nargs="*", default=MODES, help=", ".join(MODES))
    parser.add_argument("--plugin", choices=("bridge", "ptp"), default="bridge")
    parser.add_argument("--cpu", action="store_true")
    parser.add_argument("--short-cut", action="store_true")
    arguments = parser.parse_args()
    if not KUBE_PROXY.exists():
        sys.exit(f"bench_reference: no {KUBE_PROXY} (scripts/upstream.sh kube-proxy builds it)")
    with tempfile.TemporaryDirectory() as directory:
        table = reference_network.kube_proxy_table(Path(directory), VIRTUAL, PORTS)
    for transport in arguments.transports:
        measure(transport, arguments.plugin, table, by_cpu=arguments.cpu, short_cut=arguments.short_cut)


if __name__ == "__main__":
    main()
