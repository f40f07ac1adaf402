"""A lab with an echo server in a pod on each node, for network swaps under traffic."""

import asyncio
import subprocess
from contextlib import ExitStack, contextmanager

from moorings_core.client.http import HttpClient
from moorings_core.swaps.requests import run_swap
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import connections, datagrams, stream

RATE = 20
PINGS = ("icmp type echo-request", "icmpv6 type echo-request")
NODE_PORT = 30777
SERVICE = f"""
apiVersion: v1
kind: Service
metadata: {{name: echo}}
spec: {{type: NodePort, selector: {{name: pod-1}}, ports: [{{port: 80, targetPort: 7777, nodePort: {NODE_PORT}}}]}}
"""


class NetworkLab:
    def __init__(self, lab, count):
        self.lab = lab
        self.nodes = [f"node-{number}" for number in range(1, count + 1)]
        names = {node.replace("node", "pod"): node for node in self.nodes}
        lab.apply(places.web("echo", **names) + SERVICE)
        self.pods = places.pods(lab, "default", *names)

    def swap(self, backend="", progress=lambda status: None, **spec):
        """Return the status of a completed swap. Raises SwapRefused."""

        async def request():
            client = HttpClient.from_kubeconfig(self.lab.kubeconfig)
            try:
                return await run_swap(client, {"port": "network", **({"backend": backend} if backend else {}), **spec}, progress)
            finally:
                await client.close()

        return asyncio.run(request())

    def notes_of_swap(self, backend="", **spec):
        """Return a completed swap's notes, apart from those on the NodePort, which answers only while its pod echoes."""
        return [note for note in self.swap(backend, **spec)["notes"] if "from outside" not in note]

    @contextmanager
    def lossless(self, transfer=stream):
        """Load the first two pods from each other, and one through the other's NodePort; fail if anything is lost."""
        one, two = self.pods[:2]
        relay = f"{places.node(self.lab, 'node-2').address}:{NODE_PORT}"
        to_one = f"{one.address}:7777"
        to_two = f"{two.address}:7777"
        clients = [
            (one, [connections(to_two, RATE), transfer(to_two), datagrams(to_two)]),
            (two, [connections(to_one, RATE), stream(to_one), datagrams(to_one), stream(relay)]),
            (places.node(self.lab, "server"), [connections(relay, RATE), stream(relay)]),
        ]
        with places.echoing([one, two]), ExitStack() as stack:
            loads = [stack.enter_context(self.lab.mixed_load(parts, place.source)) for place, parts in clients]
            yield
            loads[-1].wait_answers(RATE)
        for load in loads:
            assert load.failures == [], load

    @contextmanager
    def dropping(self, *matches):
        """Have the lab's switch drop packets."""
        nft = ["ip", "netns", "exec", places.layout(self.lab).switch, "nft"]
        rules = "".join(f"{match} drop; " for match in matches)
        subprocess.run([*nft, f"table bridge drops {{ chain forward {{ type filter hook forward priority 0; {rules}}}; }}"], check=True)
        try:
            yield
        finally:
            subprocess.run([*nft, "delete table bridge drops"], check=True)

    @contextmanager
    def firewall(self, *matches):
        """Have each node drop packets, also those that come out of a tunnel."""
        rules = "".join(f"{match} drop; " for match in matches)
        with ExitStack() as stack:
            for node in self.nodes:
                self.on(node, "nft", f"table inet site {{ chain entry {{ type filter hook prerouting priority -350; {rules}}}; }}")
                stack.callback(self.on, node, "nft", "delete table inet site")
            yield

    def use_host_prefixes(self):
        """Give nodes a /32, as Compute Engine does, so that none is on another's link."""
        subnet = places.layout(self.lab).subnet
        for node in (places.node(self.lab, name) for name in self.nodes):
            inside(node, "ip", "address", "add", f"{node.address}/32", "dev", "eth0")
            inside(node, "ip", "route", "add", str(subnet), "dev", "eth0", "metric", "5")
            inside(node, "ip", "address", "delete", f"{node.address}/{subnet.prefixlen}", "dev", "eth0")

    def on(self, node, *command):
        return inside(places.node(self.lab, node), *command)

    def route(self, node="node-1"):
        """Return how a node reaches the second pod."""
        return self.on(node, "ip", "route", "get", self.pods[1].address)

    def tunnels(self, node):
        return self.on(node, "ip", "-d", "-o", "link", "show", "type", "vxlan").splitlines()


def inside(place, *command):
    return subprocess.run(["nsenter", f"--net={place.netns}", *command], check=True, capture_output=True, text=True).stdout
