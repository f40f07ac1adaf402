"""The contract of DNS: how pods find the server of their node, and what it does while something changes or fails."""

from __future__ import annotations

import socket
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import pytest

from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.ports import dns
from moorings_core.ports.objects import Object, Resource, name_of, uid_of
from moorings_testing.builders import node, service
from moorings_testing.netlab import NODE, WORLD
from moorings_testing.waiting import until

from .dns_cluster import DNS_SERVICE, LATE, N1, Cluster
from .dns_messages import OUTSIDE, OUTSIDE_IP
from .dns_records import DB, WEB, endpoint, headless
from .dns_world import DOMAIN, SERVICES4, SERVICES6, DnsWorld, dual_stack

QUIET = 0.5
"""Seconds in which a server that answers too early would do it"""


class Serving(DnsWorld):
    """What moorings needs of a server."""

    def test_making_a_server_changes_nothing(self, idle: Cluster) -> None:
        """`create` writes nothing: a server begins with `run`."""
        before = idle.api.core.store.revision
        idle.make()
        assert idle.api.core.store.revision == before

    @pytest.mark.parametrize("config", [dual_stack(SERVICES4, SERVICES6), dual_stack(SERVICES6, SERVICES4)], ids=["IPv4", "IPv6"])
    def test_pods_find_the_server_of_their_node(self, cluster: Cluster) -> None:
        """The address in pods' resolv.conf is that of a Service, which leads them to their own node, where it has an endpoint.

        The endpoint ends with the Node. To publish both takes no more rights than a node has.
        """
        spec = _service(cluster)["spec"]
        assert (spec["clusterIP"], spec["internalTrafficPolicy"]) == (cluster.dns_ip, "Local")
        assert [(owner["kind"], owner["name"]) for owner in _slice(cluster)["metadata"]["ownerReferences"]] == [("Node", N1)]
        assert cluster.client.refused == []

    def test_it_is_published_again(self, cluster: Cluster) -> None:
        """The Service and the endpoint are made again when somebody has deleted them, and for a new Node of the same name."""
        for resource, name in ((SERVICES, dns.NAME), (ENDPOINT_SLICES, dns.slice_name(N1))):
            cluster.delete(resource, name, dns.NAMESPACE)
            cluster.expect(DNS_SERVICE, "A", cluster.dns_ip)
        cluster.stop()
        cluster.delete(NODES, N1, "")
        uid = uid_of(cluster.create(node(N1, ip=NODE)))
        cluster.start()

        async def is_new() -> bool:
            piece = await cluster.api.client.get(ENDPOINT_SLICES, dns.slice_name(N1), dns.NAMESPACE)
            return bool(piece["metadata"]["ownerReferences"][0]["uid"] == uid)

        cluster.call(until(is_new, "the endpoint is that of the new Node"))

    def test_started_again_it_serves_without_a_write(self, cluster: Cluster) -> None:
        """When it is cancelled it ends and closes its port. Run again, it serves, and writes nothing that is as it should be."""
        before = _service(cluster), _slice(cluster)
        cluster.stop()
        for tcp in (False, True):
            with pytest.raises(OSError):
                cluster.ask(DNS_SERVICE, tcp=tcp, timeout=QUIET)
        cluster.start()
        address = cluster.create(service("web"))["spec"]["clusterIP"]
        cluster.expect(WEB, "A", address)
        assert (_service(cluster), _slice(cluster)) == before

    def test_long_answers_are_truncated_and_whole_by_tcp(self, cluster: Cluster) -> None:
        """By UDP an answer has as many bytes as the client takes, 512 if it does not say; a longer one is truncated, and whole by TCP."""
        addresses = {f"10.64.1.{number}" for number in range(1, 151)}
        cluster.create(*headless("db", *map(endpoint, addresses)))
        assert not cluster.expect(DB, "A", *addresses, tcp=True).truncated
        for size, most in ((0, 512), (1232, 1232)):
            answer = cluster.ask(DB, size=size)
            assert answer.truncated
            assert answer.size <= most

    def test_answers_follow_the_api(self, cluster: Cluster) -> None:
        """Services and endpoints that come, change and go are seen at once. Clients may keep answers, negative ones too, for MAX_TTL."""
        missing = cluster.expect(WEB, "A", rcode="NXDOMAIN")
        found = cluster.expect(WEB, "A", cluster.create(service("web"))["spec"]["clusterIP"])
        assert all(record.ttl <= dns.MAX_TTL for record in (*missing.authority, *found.records))
        piece = cluster.create(*headless("db", endpoint("10.64.1.5"), endpoint("10.64.1.6", ready=False)))
        cluster.expect(DB, "A", "10.64.1.5")
        piece["endpoints"] = [endpoint("10.64.1.5", ready=False), endpoint("10.64.1.6")]
        cluster.call(cluster.api.client.update(ENDPOINT_SLICES, piece))
        cluster.expect(DB, "A", "10.64.1.6")
        cluster.delete(ENDPOINT_SLICES, name_of(piece))
        cluster.delete(SERVICES, "web")
        cluster.expect(DB, "A", rcode="NXDOMAIN")
        cluster.expect(WEB, "A", rcode="NXDOMAIN")

    @pytest.mark.parametrize("again", [False, True], ids=["new", "again"])
    @pytest.mark.parametrize("late", [SERVICES, ENDPOINT_SLICES], ids=["services", "endpointslices"])
    def test_nothing_is_denied_before_all_is_known(self, cluster: Cluster, late: Resource, again: bool) -> None:
        """Until it has read all Services and endpoints it answers SERVFAIL or not at all: resolvers would believe a false NXDOMAIN."""
        cluster.stop()
        address = cluster.create(*headless("db", endpoint("10.64.1.5")), service("web"))["spec"]["clusterIP"]
        cluster.client.held = frozenset({late})
        if not again:
            cluster.make()
        cluster.run()
        cluster.wait(lambda: late in cluster.client.awaited, f"it reads {late.plural}")
        end = time.monotonic() + QUIET
        while time.monotonic() < end:
            for name, value in ((WEB, address), (DB, "10.64.1.5")):
                with suppress(OSError):
                    answer = cluster.ask(name, timeout=QUIET / 10)
                    assert answer.rcode in ("SERVFAIL", "REFUSED") or answer.values("A") == {value}, f"{name}, while it reads {late.plural}"
        cluster.client.held = frozenset()
        cluster.expect(WEB, "A", address)
        cluster.expect(DB, "A", "10.64.1.5")

    def test_it_answers_while_the_api_is_away(self, cluster: Cluster) -> None:
        """While the API server can't be reached, answers are the last ones known; after that, it learns what has changed."""
        address = cluster.create(service("web"))["spec"]["clusterIP"]
        cluster.expect(WEB, "A", address)
        cluster.client.away = True
        fresh = cluster.create(service("fresh"))["spec"]["clusterIP"]
        cluster.wait(lambda: cluster.client.failures > 1, "it has noticed")
        assert cluster.ask(WEB).values("A") == {address}
        cluster.client.away = False
        cluster.expect("fresh.default.svc", "A", fresh)

    @pytest.mark.parametrize("named", ["upstreams", "resolvConf"])
    def test_other_names_are_looked_up_outside(self, idle: Cluster, tmp_path: Path, named: str) -> None:
        """`upstreams` of the cluster file are asked for all other names, or without them the servers in `resolvConf`.

        When none answers, it says SERVFAIL: nobody knows whether the name exists.
        """
        file = tmp_path / "resolv.conf"
        file.write_text(f"nameserver {WORLD}\n")
        settings: dict[str, Any] = {"upstreams": (), "resolv_conf": str(file)} if named == "resolvConf" else {}
        idle.make(**settings)
        idle.start()
        with idle.outside_world():
            assert idle.ask(OUTSIDE).values("A") == {OUTSIDE_IP}
            assert idle.ask("nosuch.example.org.").rcode == "NXDOMAIN"
        assert idle.ask("later.example.org.").rcode == "SERVFAIL"

    def test_the_domain_is_that_of_the_cluster_file(self, idle: Cluster) -> None:
        """Names are below `services.dns.domain`, and below no other."""
        idle.make(domain="corp.example")
        idle.start()
        with idle.outside_world():
            assert idle.ask(f"{DNS_SERVICE}.{DOMAIN}.").rcode == "NXDOMAIN"

    def test_strangers_are_refused(self, cluster: Cluster) -> None:
        """The server is at the node's address, where others reach it, too: it serves pods, the node, and who is in `allowQueriesFrom`."""
        assert cluster.ask(DNS_SERVICE, where="node").values("A") == {cluster.dns_ip}
        for tcp in (False, True):
            with suppress(OSError):
                assert cluster.ask(DNS_SERVICE, where="world", tcp=tcp, timeout=QUIET).records == ()
        cluster.stop()
        cluster.make(allow_queries_from=(f"{WORLD}/32",))
        cluster.start()
        assert cluster.ask(DNS_SERVICE, where="world").values("A") == {cluster.dns_ip}

    def test_it_says_when_it_cannot_serve(self, idle: Cluster) -> None:
        """`run` raises while the node does not have its address yet, and serves when it is called again after that."""
        idle.make(addresses=(LATE,))
        idle.run()
        assert isinstance(idle.outcome(), Exception), "it has ended without an error"
        idle.lab.ip("node", f"addr add {LATE}/32 dev lo")
        try:
            idle.start()
        finally:
            idle.lab.ip("node", f"addr del {LATE}/32 dev lo")

    def test_where_the_port_is_taken_it_listens_elsewhere(self, idle: Cluster) -> None:
        """Another program may have port 53 of the node, or a supervisor that keeps sockets: the endpoint then names another port."""
        with ExitStack() as taken:
            for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM):
                sock = taken.enter_context(idle.lab.socket("node", NODE, kind))
                if kind == socket.SOCK_STREAM:
                    sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # connections of other tests linger
                sock.bind((NODE, dns.PORT))
                if kind == socket.SOCK_STREAM:
                    sock.listen()
            idle.make()
            idle.start()
            assert idle.ask(DNS_SERVICE, tcp=True).values("A") == {idle.dns_ip}


def _service(cluster: Cluster) -> Object:
    return cluster.call(cluster.api.client.get(SERVICES, dns.NAME, dns.NAMESPACE))


def _slice(cluster: Cluster) -> Object:
    return cluster.call(cluster.api.client.get(ENDPOINT_SLICES, dns.slice_name(N1), dns.NAMESPACE))
