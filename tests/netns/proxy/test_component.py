"""The node component: from API objects to traffic."""

import asyncio
import contextlib
import http.client
import json
import socket
import subprocess
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from moorings_core.base import patience
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig, ServicesConfig
from moorings_core.ports.node import NodeContext
from moorings_proxy.component import ProxyComponent
from moorings_proxy.nftables import NftablesProxy
from moorings_testing import until

from .test_stale_attempts import attempt

pytestmark = pytest.mark.netns
CONFIG = ClusterConfig(network=NetworkConfig(pod_cidrs=("10.64.0.0/16",)), services=ServicesConfig(cidrs=("10.96.0.0/16",)))
VIP = "10.96.0.20"


def service(**spec) -> dict:
    ports = [{"name": "http", "port": 80, "protocol": "TCP", "targetPort": 8080}]
    return {
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {"clusterIPs": [VIP], "clusterIP": VIP, "ports": ports, **spec},
    }


def piece(*addresses: str, node: str = "n1", **conditions) -> dict:
    endpoints = [{"addresses": [a], "conditions": conditions or {"ready": True}, "nodeName": node} for a in addresses]
    labels = {"kubernetes.io/service-name": "web"}
    ports = [{"name": "http", "port": 8080, "protocol": "TCP"}]
    metadata = {"name": "web-1", "namespace": "default", "labels": labels}
    return {"metadata": metadata, "addressType": "IPv4", "ports": ports, "endpoints": endpoints}


@contextlib.asynccontextmanager
async def following(client, lab) -> AsyncIterator[None]:
    context = NodeContext("n1", (), client, CONFIG, Path("/nowhere"), Path("/nowhere"))
    follower = ProxyComponent(context, lambda settings: NftablesProxy(replace(settings, netns=lab.node)))
    task = asyncio.create_task(follower.run())
    try:
        yield
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def eventually(lab, wanted: str | type[OSError], where: str = "p2") -> None:
    """Connect until the answer is what is wanted: a name, or an error."""

    async def is_wanted():
        try:
            return (await asyncio.to_thread(lab.tcp, where, VIP, 80, 0.5)).split()[0] == wanted
        except OSError as error:
            return isinstance(wanted, type) and isinstance(error, wanted)

    await until(is_wanted, f"{where} gets {wanted} from the Service", timeout=100)


@pytest.mark.parametrize("large", [False, True])
async def test_objects_become_traffic(lab, client, large, monkeypatch) -> None:
    if large:
        monkeypatch.setattr("moorings_proxy.service_entries.LARGE", 1)
    _, address, _ = lab.pod()
    lab.pod()
    lab.serve("p1")
    await client.create(SERVICES, service())
    async with following(client, lab):
        await eventually(lab, ConnectionRefusedError)
        await client.create(ENDPOINT_SLICES, piece(address))
        await eventually(lab, "p1")
        await client.update(ENDPOINT_SLICES, piece(address, ready=False, serving=False, terminating=True))
        await eventually(lab, ConnectionRefusedError)
        await client.update(ENDPOINT_SLICES, piece(address, ready=False, serving=True, terminating=True))
        await eventually(lab, "p1")
        await client.delete(SERVICES, "web", "default")
        await eventually(lab, TimeoutError)
        await client.create(SERVICES, service())
        await eventually(lab, "p1")


async def test_slices_that_are_for_dns_alone_are_not_served(lab, client) -> None:
    address = lab.pod()[1]
    lab.pod()
    lab.serve("p1")
    await client.create(SERVICES, service())
    created = await client.create(ENDPOINT_SLICES, piece(address))
    async with following(client, lab):
        await eventually(lab, "p1")
        created["metadata"]["labels"]["service.kubernetes.io/headless"] = ""
        await client.update(ENDPOINT_SLICES, created)
        await eventually(lab, ConnectionRefusedError)


async def serve_one(lab, client) -> None:
    """Make a pod that serves, one that asks, and a Service with the first behind it."""
    _, address, _ = lab.pod()
    lab.pod()
    lab.serve("p1")
    await client.create(SERVICES, service())
    await client.create(ENDPOINT_SLICES, piece(address))


async def test_changes_made_while_the_proxy_was_down_are_applied(lab, client) -> None:
    await serve_one(lab, client)
    async with following(client, lab):
        await eventually(lab, "p1")
    await eventually(lab, "p1")  # nobody follows, the kernel serves
    await client.update(ENDPOINT_SLICES, piece())
    async with following(client, lab):
        await eventually(lab, ConnectionRefusedError)


async def test_a_foreign_flush_is_healed(lab, client) -> None:
    await serve_one(lab, client)
    async with following(client, lab):
        await eventually(lab, "p1")
        for _ in range(3):
            lab.run("node", "nft", "flush", "ruleset")
            async with patience.timeout(10):
                await eventually(lab, "p1")


async def test_an_attempt_without_rules_does_not_capture_a_later_connection(lab, client) -> None:
    await serve_one(lab, client)
    masquerade = "chain out { type nat hook postrouting priority 100; ip daddr 192.0.2.99 masquerade; }"
    lab.run("node", "nft", f"table ip other {{ {masquerade}; }}")  # it keeps conntrack on, as the pod network's table does
    async with following(client, lab):
        await eventually(lab, "p1")
        await until(lambda: not [task for task in asyncio.all_tasks() if "_sweep" in repr(task)], "the start's sweep has ended")
        # Both block the loop, so that the proxy can't repair anything in between.
        lab.run("node", "nft", "delete table ip moorings_proxy")
        assert attempt(lab, "p2", VIP, 80, 5555) == "no answer"
        await eventually(lab, "p1")

        async def is_answered():
            return await asyncio.to_thread(attempt, lab, "p2", VIP, 80, 5555) == "p1"

        await until(is_answered, "the same port reaches the Service", timeout=10)


async def test_changes_of_which_the_notices_were_lost_are_healed(lab, client) -> None:
    await serve_one(lab, client)
    async with following(client, lab):
        await eventually(lab, "p1")
        lines = ["add table ip noise", "add set ip noise s { type ipv4_addr; }"]
        lines += [f"add element ip noise s {{ {', '.join(f'10.{n}.{m}.{k}' for m in range(40) for k in range(250))} }}" for n in range(20)]
        lines += ["flush map ip moorings_proxy svc", "flush map ip moorings_proxy ep", "flush set ip moorings_proxy cluster_ips"]
        command = ["ip", "netns", "exec", f"{lab.prefix}-node", "nft", "-f", "-"]
        # In the way of the loop on purpose: nobody reads the notices, and the kernel drops those that do not fit.
        subprocess.run(command, input="\n".join(lines), text=True, check=True)
        await eventually(lab, "p1")


def free_node_port() -> int:
    """Return a port of the range that the API gives health checks, which nobody has on loopback."""
    for port in range(30_000, 32_768):
        with socket.socket() as sock, contextlib.suppress(OSError):
            sock.bind(("127.0.0.1", port))
            return port
    raise AssertionError("every port is taken")


async def test_the_health_port_counts_local_ready_endpoints(lab, client) -> None:
    """The server is in the test's own namespace, on loopback."""
    context = NodeContext("n1", ("127.0.0.1",), client, CONFIG, Path("/nowhere"), Path("/nowhere"))
    port = free_node_port()
    await client.create(NODES, {"metadata": {"name": "n1"}})
    await client.create(SERVICES, service(type="LoadBalancer", externalTrafficPolicy="Local", healthCheckNodePort=port))
    await client.create(ENDPOINT_SLICES, piece("10.64.0.9", node="n1"))
    follower = ProxyComponent(context, lambda settings: NftablesProxy(replace(settings, netns=lab.node)))
    task = asyncio.create_task(follower.run())

    async def status() -> str:
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
            answer = (await reader.read()).decode()
            writer.close()
            await writer.wait_closed()
        except OSError:
            return ""
        return answer.split("\r\n")[0] + " " + answer.rsplit("\r\n", 1)[1]

    async def becomes(part: str, count: int) -> None:
        while not ((answer := await status()).startswith(f"HTTP/1.1 {part}") and f'"localEndpoints": {count}' in answer):
            await asyncio.sleep(0.02)

    try:
        await becomes("200", 1)
        await client.update(ENDPOINT_SLICES, piece("10.64.0.9", node="n1", ready=False, serving=True, terminating=True))
        await becomes("503", 0)
        await client.update(ENDPOINT_SLICES, piece("10.64.0.8", "10.64.0.9", node="n1"))
        await becomes("200", 2)
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def test_load_balancers_are_told_by_kube_proxys_health_pages_whether_a_node_takes_traffic(lab, client) -> None:
    """Source: upstream's pkg/proxy/healthcheck/proxy_health.go."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]

    def told(path: str) -> tuple[int, dict]:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, json.loads(answer.read())

    await client.create(NODES, {"metadata": {"name": "n1"}})
    context = NodeContext("n1", ("127.0.0.1",), client, CONFIG, Path("/nowhere"), Path("/nowhere"))
    follower = ProxyComponent(context, lambda settings: NftablesProxy(replace(settings, netns=lab.node)), health_port=port)
    task = asyncio.create_task(follower.run())
    try:
        await follower.serving.wait()
        code, body = await asyncio.to_thread(told, "/healthz")
        assert code == 200 and body["nodeEligible"] and body["healthy"]
        taints = [{"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}]
        await client.patch(NODES, "n1", "", {"spec": {"taints": taints}})
        while (await asyncio.to_thread(told, "/healthz"))[0] != 503:
            await asyncio.sleep(0.02)
        assert (await asyncio.to_thread(told, "/livez"))[0] == 200
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
    with pytest.raises(ConnectionRefusedError):
        await asyncio.to_thread(told, "/healthz")


async def test_the_addresses_of_nodes_are_followed(lab, client) -> None:
    def known():
        text = lab.run("node", "nft", "list set ip moorings_proxy nodes", check=False)
        return {address for address in ("192.0.2.2", "192.0.2.3", "198.51.100.1") if address in text}

    async def join(number):
        addresses = [{"type": "InternalIP", "address": f"192.0.2.{number}"}, {"type": "ExternalIP", "address": "198.51.100.1"}]
        await client.create(NODES, {"metadata": {"name": f"n{number}"}, "status": {"addresses": addresses}})

    await join(2)
    async with following(client, lab):
        await until(lambda: known() == {"192.0.2.2", "198.51.100.1"}, "the first node")
        await join(3)
        await client.delete(NODES, "n2")
        await until(lambda: known() == {"192.0.2.3", "198.51.100.1"}, "only the second node, with the address that they shared")


async def test_a_local_node_port_follows_the_address_of_its_endpoints_node(lab, client) -> None:
    def served():
        text = lab.run("node", "nft", "list map ip moorings_proxy far", check=False)
        return {address for address in ("192.0.2.2", "192.0.2.3") if f"{address} . tcp . 30080" in text}

    async def join(address):
        await client.create(NODES, {"metadata": {"name": "n2"}, "status": {"addresses": [{"type": "InternalIP", "address": address}]}})

    ports = [{"name": "http", "port": 80, "protocol": "TCP", "nodePort": 30080}]
    await client.create(SERVICES, service(type="NodePort", externalTrafficPolicy="Local", ports=ports))
    await client.create(ENDPOINT_SLICES, piece("10.64.2.2", node="n2"))
    await join("192.0.2.2")
    async with following(client, lab):
        await until(lambda: served() == {"192.0.2.2"}, "the first address")
        await client.delete(NODES, "n2")
        await join("192.0.2.3")
        await until(lambda: served() == {"192.0.2.3"}, "only the second address")
