"""The contract of DNS: which names there are. In brackets: sections of Kubernetes DNS-Based Service Discovery 1.1.0."""

import ipaddress
from typing import Any

from moorings_core.ports import dns
from moorings_core.ports.objects import Object
from moorings_testing.builders import endpoint_slice, service

from .dns_cluster import Cluster
from .dns_messages import OUTSIDE, OUTSIDE_IP
from .dns_world import DOMAIN, DnsWorld

HTTP = {"name": "http", "port": 80, "protocol": "TCP"}
QUERIES = {"name": "queries", "port": 53, "protocol": "UDP"}
WEB = "web.default.svc"
DB = "db.default.svc"


def endpoint(*addresses: str, hostname: str = "", **conditions: bool) -> Object:
    """Return an endpoint of a slice, ready unless conditions say something else."""
    made: Object = {"addresses": [*addresses], "conditions": {"ready": True} | conditions}
    return made | ({"hostname": hostname} if hostname else {})


def headless(name: str, *endpoints: Object, **spec: Any) -> tuple[Object, Object]:
    """Return a headless Service with the ports HTTP and QUERIES, and its slice, where HTTP is 8080."""
    piece = endpoint_slice(name, ports=[HTTP | {"port": 8080}, QUERIES]) | {"endpoints": [*endpoints]}
    return service(name, clusterIP="None", ports=[HTTP, QUERIES], **spec), piece


def reverse(address: str) -> str:
    """Return the name of an address."""
    return f"{ipaddress.ip_address(address).reverse_pointer}."


class Records(DnsWorld):
    """What the specification says of Services and endpoints."""

    def test_the_version_of_the_schema(self, cluster: Cluster) -> None:
        """dns-version has a TXT record with the version of the specification (2.2)."""
        assert cluster.ask("dns-version", "TXT").values("TXT") == {f'"{dns.SCHEMA_VERSION}"'}

    def test_a_service_has_its_cluster_ips(self, cluster: Cluster) -> None:
        """A Service has an A record with its IPv4 and an AAAA record with its IPv6 ClusterIP (2.3.1), in any case of letters (2.1)."""
        four, six = cluster.create(service("web", ipFamilyPolicy="RequireDualStack"))["spec"]["clusterIPs"]
        cluster.expect(WEB, "A", four)
        assert cluster.ask(WEB, "AAAA").values("AAAA") == {six}
        assert cluster.ask("WEB.Default.svc", "A").values("A") == {four}

    def test_named_ports_have_srv_records(self, cluster: Cluster) -> None:
        """_PORT._PROTOCOL of a Service has an SRV record with the port's number and the Service's name; unnamed ports have none (2.3.2)."""
        cluster.create(service("plain"), service("web", ports=[HTTP, QUERIES]))
        cluster.expect(f"_http._tcp.{WEB}", "SRV", f"80 {WEB}.{DOMAIN}.")
        assert cluster.ask(f"_queries._udp.{WEB}", "SRV").values("SRV") == {f"53 {WEB}.{DOMAIN}."}
        for wrong in (f"_queries._tcp.{WEB}", "_http._tcp.plain.default.svc", "_80._tcp.plain.default.svc"):
            assert cluster.ask(wrong, "SRV").rcode == "NXDOMAIN"

    def test_cluster_ips_have_names(self, cluster: Cluster) -> None:
        """Both ClusterIPs of a Service have PTR records with its name (2.3.3)."""
        four, six = cluster.create(service("web", ipFamilyPolicy="RequireDualStack"))["spec"]["clusterIPs"]
        cluster.expect(reverse(four), "PTR", f"{WEB}.{DOMAIN}.")
        assert cluster.ask(reverse(six), "PTR").values("PTR") == {f"{WEB}.{DOMAIN}."}

    def test_a_headless_service_has_its_ready_endpoints(self, cluster: Cluster) -> None:
        """A headless Service has the addresses of all ready endpoints; each hostname has those of its endpoints (2.4.1)."""
        endpoints = endpoint("10.64.1.5", hostname="db-0"), endpoint("10.64.1.6"), endpoint("10.64.1.7", hostname="db-2", ready=False)
        cluster.create(*headless("db", *endpoints))
        six = endpoint_slice("db", ["fd64::1:5"], name="db-6")
        cluster.create(six | {"endpoints": [endpoint("fd64::1:5", hostname="db-0")]})
        cluster.expect(DB, "AAAA", "fd64::1:5")
        cluster.expect(DB, "A", "10.64.1.5", "10.64.1.6")
        assert cluster.ask(f"db-0.{DB}", "A").values("A") == {"10.64.1.5"}
        assert cluster.ask(f"db-0.{DB}", "AAAA").values("AAAA") == {"fd64::1:5"}
        assert cluster.ask(f"db-2.{DB}", "A").rcode == "NXDOMAIN"

    def test_endpoints_have_srv_records_and_names(self, cluster: Cluster) -> None:
        """Each ready endpoint has an SRV record for each named port (2.4.2) and a PTR record (2.4.3), whose target leads to it alone.

        Its name is its hostname; without one the server chooses it. The port is the endpoint's own, since nothing translates it.
        """
        addresses = "10.64.1.5", "10.64.1.6"
        endpoints = endpoint(addresses[0], hostname="db-0"), endpoint(addresses[1]), endpoint("10.64.1.7", ready=False)
        database, piece = headless("db", *endpoints, selector={"app": "db"})
        piece["metadata"]["labels"][dns.MANAGED_BY] = dns.SLICE_CONTROLLER
        cluster.create(database, piece)
        cluster.expect(DB, "A", *addresses)
        for question, port in ((f"_http._tcp.{DB}", "8080"), (f"_queries._udp.{DB}", "53")):
            targets = {target: number for number, target in map(str.split, cluster.ask(question, "SRV").values("SRV"))}
            assert targets.pop(f"db-0.{DB}.{DOMAIN}.") == port
            ((chosen, number),) = targets.items()
            assert number == port
            assert cluster.ask(chosen, "A").values("A") == {addresses[1]}
            assert cluster.ask(reverse(addresses[1]), "PTR").values("PTR") == {chosen}
        assert cluster.ask(reverse(addresses[0]), "PTR").values("PTR") == {f"db-0.{DB}.{DOMAIN}."}

    def test_unready_endpoints_are_published_where_the_service_says_so(self, cluster: Cluster) -> None:
        """Endpoints of a Service with publishNotReadyAddresses are ready to DNS, whatever their pods are: `ready` alone decides."""
        cluster.create(*headless("other", endpoint("10.64.1.6", ready=False, serving=True, terminating=True)))
        early = endpoint("10.64.1.5", hostname="db-0", serving=False, terminating=False)
        cluster.create(*headless("db", early, publishNotReadyAddresses=True))
        cluster.expect(DB, "A", "10.64.1.5")
        assert cluster.ask(f"db-0.{DB}", "A").values("A") == {"10.64.1.5"}
        assert cluster.ask("other.default.svc", "A").rcode == "NXDOMAIN"

    def test_an_external_name_is_an_alias(self, cluster: Cluster) -> None:
        """A Service with an externalName has a CNAME record, and an answer goes on with the records of its target (2.5)."""
        address = cluster.create(
            service("out", type="ExternalName", externalName=OUTSIDE.rstrip(".")),
            service("in", type="ExternalName", externalName=f"{WEB}.{DOMAIN}"),
            service("web"),
        )["spec"]["clusterIP"]
        with cluster.outside_world():
            cluster.expect(WEB, "A", address)
            for alias, target, values in (("out", OUTSIDE, {OUTSIDE_IP}), ("in", f"{WEB}.{DOMAIN}.", {address})):
                answer = cluster.ask(f"{alias}.default.svc", "A")
                assert (answer.values("CNAME"), answer.values("A")) == ({target}, values)
                assert cluster.ask(f"{alias}.default.svc", "CNAME").values("CNAME") == {target}

    def test_a_name_that_exists_is_never_nxdomain(self, cluster: Cluster) -> None:
        """Where a name has no record of the type asked for, the answer is empty and its code NOERROR: many resolvers ask for A and AAAA.

        It brings the zone's SOA record, by which resolvers know how long they may keep it (RFC 2308).
        """
        cluster.create(service("web", ipFamilyPolicy="SingleStack"), *headless("db", endpoint("10.64.1.5", hostname="db-0")))
        cluster.expect(DB, "A", "10.64.1.5")
        for name, kind in ((WEB, "AAAA"), (WEB, "MX"), (DB, "AAAA"), (f"db-0.{DB}", "AAAA"), ("default.svc", "A"), ("svc", "A")):
            answer = cluster.ask(name, kind)
            assert (answer.rcode, answer.records, [record.type for record in answer.authority]) == ("NOERROR", (), ["SOA"]), name

    def test_a_name_that_does_not_exist_is_nxdomain(self, cluster: Cluster) -> None:
        """Names without a Service, an endpoint or a port do not exist; resolvers then go on with the next domain of a pod's search list.

        A headless Service without ready endpoints is one of them (2.4.1). The answer brings the SOA record.
        """
        cluster.create(service("web"), *headless("db", endpoint("10.64.1.5", ready=False)), *headless("seen", endpoint("10.64.1.6")))
        cluster.expect("seen.default.svc", "A", "10.64.1.6")
        names = (
            "nosuch.default.svc",
            "web.nosuch.svc",
            f"nosuch.{WEB}",
            DB,
            "nosuch.seen.default.svc",
            "www.example.org.default.svc",
            "nosuch",
        )
        for name in names:
            answer = cluster.ask(name, "A")
            assert (answer.rcode, answer.records, [record.type for record in answer.authority]) == ("NXDOMAIN", (), ["SOA"]), name
