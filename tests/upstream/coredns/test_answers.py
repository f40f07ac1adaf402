"""CoreDNS and our DNS on one API server: the same questions get the same answers."""

from __future__ import annotations

import asyncio
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import dns.asyncquery
import dns.exception
import dns.message
import dns.rcode
import dns.rdatatype
import pytest

from moorings_core.client.http import HttpClient
from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, SERVICES
from moorings_proxy.dns import trimmed_objects
from moorings_proxy.dns.component import InformerCluster
from moorings_proxy.dns.forward import Forwarder
from moorings_proxy.dns.resolver import Resolver
from moorings_proxy.dns.service_records import Zone
from tests.differential import peers
from tests.support.token_kubeconfig import KUBECONFIG

pytestmark = pytest.mark.oracle
COREDNS = peers.UPSTREAM / "coredns"
COREFILE = """
.:{port} {{
    bind 127.0.0.1
    errors
    kubernetes cluster.local in-addr.arpa ip6.arpa {{
        kubeconfig {kubeconfig} c
        pods insecure
        ttl 5
    }}
}}
"""
PORTS = [{"name": "http", "port": 80, "protocol": "TCP"}]
SERVED = {
    "web": {"ports": PORTS},
    "crew": {"clusterIP": "None", "ports": PORTS},
    "empty": {"clusterIP": "None", "ports": PORTS},
    "unready": {"clusterIP": "None", "ports": PORTS},
    "six": {"clusterIP": "None", "ports": PORTS, "ipFamilies": ["IPv4"]},
    "inside": {"type": "ExternalName", "externalName": "web.d.svc.cluster.local"},
    "chain": {"type": "ExternalName", "externalName": "inside.d.svc.cluster.local"},
}
ENDPOINTS = {
    "crew": ("IPv4", [{"addresses": ["10.64.0.5"], "hostname": "captain"}, {"addresses": ["10.64.0.6"]}]),
    "unready": ("IPv4", [{"addresses": ["10.64.0.7"], "conditions": {"ready": False}}]),
    "six": ("IPv6", [{"addresses": ["fd64::5"]}]),
}
ROOT = "d.svc.cluster.local"
SERIAL = re.compile(r"\d+(?= 7200 1800 86400 5$)")
QUESTIONS = [
    *((f"{name}.{ROOT}", kind) for name in (*SERVED, "nosuch") for kind in ("A", "AAAA")),
    *((f"_http._tcp.{name}.{ROOT}", "SRV") for name in ("web", "crew", "empty", "unready", "nosuch")),
    *((f"{name}.crew.{ROOT}", "A") for name in ("captain", "10-64-0-6", "10-64-0-9")),
    (f"_tcp.web.{ROOT}", "A"), (f"WEB.{ROOT}", "A"), (ROOT, "A"), ("nosuch.svc.cluster.local", "A"), ("svc.cluster.local", "A"),
    ("10-64-0-5.d.pod.cluster.local", "A"), ("nosuch.d.pod.cluster.local", "A"), ("pod.cluster.local", "A"), ("cluster.local", "SOA"),
    ("5.0.64.10.in-addr.arpa", "PTR"), ("6.0.64.10.in-addr.arpa", "PTR"), ("dns-version.cluster.local", "TXT"), (f"web.{ROOT}", "MX"),
]  # fmt: skip

KNOWN = {
    (f"_tcp.web.{ROOT}", "A"): "there is a name below it (RFC 8020): NOERROR without records",
    (f"inside.{ROOT}", "AAAA"): "an alias is an answer also where its target has no such record (RFC 1034, 4.3.2)",
    (f"chain.{ROOT}", "AAAA"): "the same",
}
"""Where CoreDNS answers otherwise, and why we do not"""


def objects() -> list[peers.Request]:
    """Return the requests that make the Services and their endpoints."""
    found = [peers.Request("POST", "/api/v1/namespaces", {"metadata": {"name": "d"}})]
    for name, spec in SERVED.items():
        found.append(peers.Request("POST", "/api/v1/namespaces/d/services", {"metadata": {"name": name}, "spec": spec}))
    for name, (family, endpoints) in ENDPOINTS.items():
        metadata = {"name": f"{name}-1", "labels": {trimmed_objects.SERVICE_NAME: name}}
        piece = {"metadata": metadata, "addressType": family, "endpoints": endpoints, "ports": PORTS}
        found.append(peers.Request("POST", "/apis/discovery.k8s.io/v1/namespaces/d/endpointslices", piece))
    return found


def told(message: dns.message.Message) -> tuple[str, set[str]]:
    """Return code and records of an answer; the serial of an SOA is everybody's own."""
    records = {
        f"{rrset.name.to_text().lower()} {dns.rdatatype.to_text(rrset.rdtype)} {SERIAL.sub('serial', item.to_text())}"
        for rrset in message.answer
        for item in rrset
    }
    return dns.rcode.to_text(message.rcode()), records


async def until(condition: Callable[[], object], seconds: float = 30) -> None:
    async with asyncio.timeout(seconds):
        while not condition():
            await asyncio.sleep(0.05)


async def test_the_same_questions_get_the_same_answers(tmp_path: Path) -> None:
    assert COREDNS.exists(), "not built: `scripts/upstream.sh coredns` builds it"
    api, port = peers.moorings(tmp_path / "api"), peers.free_port()
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(KUBECONFIG % (api.port, peers.TOKEN))
    (tmp_path / "Corefile").write_text(COREFILE.format(port=port, kubeconfig=kubeconfig))
    assert [answer.code for answer in api.ask_all(objects())] == [201] * len(objects())
    process = subprocess.Popen([str(COREDNS), "-conf", str(tmp_path / "Corefile"), "-quiet"])
    client = HttpClient.from_kubeconfig(kubeconfig, user_agent="test")
    services, slices = (
        Informer(client, SERVICES, transform=trimmed_objects.trim_service),
        Informer(client, ENDPOINT_SLICES, transform=trimmed_objects.trim_slice("")),
    )
    resolver = Resolver(Zone("cluster.local", InformerCluster(services, slices)), Forwarder(list))
    tasks = [asyncio.create_task(informer.run()) for informer in (services, slices)]

    async def theirs(name: str, kind: str) -> tuple[str, set[str]]:
        return told(await dns.asyncquery.udp(dns.message.make_query(name, kind), "127.0.0.1", timeout=2, port=port))

    try:
        await until(lambda: len(services.items) > len(SERVED) and len(slices.items) >= len(ENDPOINTS))
        async with asyncio.timeout(30):
            while True:  # CoreDNS answers SERVFAIL until it has synced
                try:
                    if (await theirs(f"captain.crew.{ROOT}", "A"))[1]:
                        break
                except (dns.exception.Timeout, OSError):
                    pass
                await asyncio.sleep(0.05)
        differ = {}
        for name, kind in QUESTIONS:
            ours = resolver.answer(dns.message.make_query(name, kind).to_wire())
            pair = await theirs(name, kind), told(dns.message.from_wire(ours)) if isinstance(ours, bytes) else "upstream"
            if pair[0] != pair[1]:
                differ[name, kind] = pair
        assert differ.keys() == KNOWN.keys(), differ
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        process.kill()
        process.wait()
        api.close()
