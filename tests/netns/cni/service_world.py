"""One node with the product's wiring, rules, policies and proxy, without agents: the machine that has ipvs runs in software."""

import asyncio
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import product

import pytest
from cni_support import sh
from tests.support.traffic import Echo, ask_tcp, ask_udp

from moorings_cni import nat_rules, uplink, veth
from moorings_cni.masquerade import Masquerade
from moorings_cni.network_policy.incremental_compiler import Compiler
from moorings_cni.network_policy.kernel_table import Table
from moorings_cni.network_policy.model import pod_of, policy_of
from moorings_cni.network_policy.pod_index import LocalPod
from moorings_core.kernel.ipvs import MISSING, is_there
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.network import AttachmentKey, PodRequest
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ProxySettings, ServiceEntry, ServicePort
from moorings_proxy.ipvs import IpvsProxy
from moorings_proxy.nftables import NftablesProxy

PROXIES = [NftablesProxy, IpvsProxy]
VIPS, SERVICES, NODE_PORT = ("10.96.0.20", "fd96::20"), ("10.96.0.0/16", "fd96::/112"), 30080
NODE, FAR = ("192.0.2.1", "fd77::1"), ("192.0.2.2", "fd77::2")
OWN, PODS = ("10.64.1.0/24", "fd00:64:0:1::/64"), ("10.64.0.0/16", "fd00:64::/48")
ADDRESSES = {name: (f"10.64.1.{n}", f"fd00:64:0:1::{n}") for n, name in enumerate("abc", 1)}
LONG = 10.0
"""Seconds for what has to come."""


def reached(netns, address, port, patience):
    try:
        return bool((ask_udp if port == 7777 else ask_tcp)(netns, address, port, timeout=patience))
    except OSError:
        return False


class World:
    """Pods a, b and c, each in a namespace of its name, on a node that has another machine beside it."""

    def __init__(self, kind, stack):
        self.patience = 1.0 if kind is IpvsProxy else 0.4
        names = {name: f"ps{os.getpid()}{name}" for name in ("node", "far", *ADDRESSES)}
        for name in names.values():
            sh("ip", "netns", "add", name)
            stack.callback(sh, "ip", "netns", "del", name)
            sh("ip", "-n", name, "link", "set", "lo", "up")
        self.paths = {name: f"/run/netns/{netns}" for name, netns in names.items()}
        sh("ip", "-n", names["node"], "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", names["far"])
        for name, own, other in (("node", NODE, FAR), ("far", FAR, NODE)):
            for address, prefix in zip(own, (24, 64), strict=True):
                sh("ip", "-n", names[name], "address", "add", f"{address}/{prefix}", "dev", "eth0", *(["nodad"] if ":" in address else []))
            sh("ip", "-n", names[name], "link", "set", "eth0", "up")
            for address in other:
                sh("ip", "-n", names[name], "route", "add", "default", "via", address)
        self.masquerade, self.table, self.compiler = Masquerade(), Table(), Compiler()
        stack.callback(self.masquerade.close)
        stack.callback(self.table.close)
        call_in(self.paths["node"], self._lay)
        self.loop = asyncio.new_event_loop()
        stack.callback(self.loop.close)
        self.proxy = kind(ProxySettings(PODS, SERVICES, NODE, self.paths["node"]))
        stack.callback(lambda: self.loop.run_until_complete(self.proxy.close()))
        for name in ("far", "b", "c"):
            stack.callback(Echo(self.paths[name], 7777, 10).close)
        self.policy = Key("", "")

    def _lay(self):
        uplink.enable_forwarding({4, 6})
        self.masquerade.change_peers(None, nat_rules.peer_contents(FAR, FAR))
        self.masquerade.ensure(nat_rules.zones_of(OWN, PODS, NODE), ())
        for number, (name, addresses) in enumerate(ADDRESSES.items(), 1):
            key, metadata = Key(name, name), {"name": name, "namespace": name, "uid": name}
            self.compiler.set_namespace(name, {"ns": name})
            self.compiler.set_pod(key, pod_of({"metadata": metadata, "status": {"podIPs": [{"ip": ip} for ip in addresses]}}))
            request = PodRequest(AttachmentKey(name, "eth0"), self.paths[name], f"{name}/{name}", name)
            veth.wire(veth.plan(request, number, addresses, 1400))
            self.compiler.set_local(key, LocalPod(name, addresses))

    def lead_to(self, addresses, local=False):
        """Have the Service's one endpoint there."""
        ends = tuple(Endpoint(address, 7777, local) for address in addresses)
        ports = tuple(ServicePort(p, port, node, ends, ()) for p, port, node in (("TCP", 80, NODE_PORT), ("UDP", 7777, 0)))
        self.loop.run_until_complete(self.proxy.sync({Key("default", "web"): ServiceEntry(ports, cluster_ips=VIPS)}))

    def obey(self, namespace="", spec=None):
        """Let one policy hold, or none."""
        if self.policy.name:
            self.compiler.set_policy(self.policy, None)
        self.policy = Key(namespace, "p" if spec else "")
        if spec:
            self.compiler.set_policy(self.policy, policy_of({"metadata": {"name": "p", "namespace": namespace}, "spec": spec}))
        call_in(self.paths["node"], lambda: self.table.sync(self.compiler.elements()))

    def asks(self, name, patience=0.0):
        """Return whether the Service's addresses answer: IPv4 and IPv6, by TCP and UDP."""
        with ThreadPoolExecutor(4) as threads:
            asked = product(VIPS, (80, 7777))
            return set(threads.map(lambda target: reached(self.paths[name], *target, patience or self.patience), asked))


def world_with(proxy):
    """The body of a fixture."""
    if proxy is IpvsProxy and not is_there():
        pytest.skip(f"{MISSING}; `make test-vm` runs this in a machine that has them")
    with ExitStack() as stack:
        yield World(proxy, stack)
