"""Names of the rest of the world: our server before a real BIND, asked by c-ares (which sends DNS cookies) and by dnspython."""

import asyncio
import contextlib
import threading
from collections import Counter

import dns.asyncquery
import dns.edns
import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import pycares
import pytest

from moorings_core.base import patience
from moorings_proxy.dns.forward import Forwarder
from moorings_proxy.dns.resolver import Resolver
from moorings_proxy.dns.server import Server
from moorings_proxy.dns.service_records import Zone
from tests.support.bind_process import Bind

RECORDS = """
www IN A 192.0.2.80
pool IN A 192.0.2.1
pool IN A 192.0.2.2
pool IN A 192.0.2.3
alias IN CNAME pool
@ IN MX 10 mail
@ IN MX 20 mail.backup
@ IN NAPTR 10 20 "s" "SIP+D2U" "" _sip._udp
_sip._tcp IN SRV 1 2 5060 mail
mail IN A 192.0.2.25
""" + "".join(f"many IN A 198.51.100.{n}\n" for n in range(1, 101))
NAMED = {
    "out": "www.example.com", "pool": "alias.example.com", "many": "many.example.com", "domain": "example.com",
    "sip": "_sip._tcp.example.com", "none": "none.example.com", "first": "second.default.svc.cluster.local", "second": "www.example.com",
}  # fmt: skip


class Cluster:
    """One Service with an address, and ExternalNames."""

    def service(self, namespace, name):
        if (namespace, name) == ("default", "kubernetes"):
            return {"metadata": {"name": name, "namespace": namespace}, "spec": {"clusterIPs": ["10.96.0.1"], "ports": []}}
        target = NAMED.get(name) if namespace == "default" else None
        return target and {"metadata": {"name": name, "namespace": namespace}, "spec": {"type": "ExternalName", "externalName": target}}

    def slices(self, namespace, name):
        return ()

    def has_namespace(self, name):
        return name == "default"

    def by_address(self, address):
        return ()


@pytest.fixture(scope="module")
def bind(tmp_path_factory):
    with contextlib.closing(Bind(tmp_path_factory.mktemp("bind"), "example.com", RECORDS)) as server:
        yield server


@pytest.fixture
async def port(bind):
    server = Server(Resolver(Zone("cluster.local", Cluster()), Forwarder(lambda: [("127.0.0.1", bind.port)])))
    yield await server.listen(["127.0.0.1"], 0)
    await server.close()


async def cares(port: int, *names: str) -> list[list[str]]:
    """Resolve names one after the other in one client: it remembers whether a server knows cookies."""
    loop, found = asyncio.get_running_loop(), []
    with contextlib.closing(pycares.Channel(servers=[f"127.0.0.1:{port}"], timeout=10, tries=1)) as channel:
        for name in names:
            done = loop.create_future()

            def answered(result, error, done=done):
                loop.call_soon_threadsafe(done.set_result, (result, error))

            channel.query(name, pycares.QUERY_TYPE_A, callback=answered)
            result, error = await patience.wait_for(done, 10)
            assert error is None, pycares.errno.strerror(error)
            found.append([record.data.addr for record in result.answer if record.type == pycares.QUERY_TYPE_A])
    return found


async def ask(port: int, name: str, kind: str = "A", *, tcp: bool = False, **options) -> dns.message.Message:
    query = dns.message.make_query(name, kind, **options)
    return await (dns.asyncquery.tcp if tcp else dns.asyncquery.udp)(query, "127.0.0.1", timeout=5, port=port)


def addresses(answer: dns.message.Message) -> list[str]:
    return [item.address for rrset in answer.answer if rrset.rdtype == dns.rdatatype.A for item in rrset]


async def test_bind_answers_with_a_cookie(bind) -> None:
    """What the next test relies on."""
    cookie = dns.edns.CookieOption(b"12345678", b"")
    answer = await ask(bind.port, "www.example.com", use_edns=0, options=[cookie])
    assert [option.otype for option in answer.options] == [dns.edns.OptionType.COOKIE]


async def test_clients_with_cookies_resolve_outside_and_cluster_names(port) -> None:
    before = threading.active_count()
    for _ in range(2):  # each client has a cookie of its own
        assert await cares(port, "www.example.com", "kubernetes.default.svc.cluster.local", "www.example.com") == [
            ["192.0.2.80"], ["10.96.0.1"], ["192.0.2.80"],
        ]  # fmt: skip
    assert threading.active_count() <= before + 1


async def test_edns_is_between_a_client_and_us(port) -> None:
    options = [dns.edns.CookieOption(b"12345678", b""), dns.edns.GenericOption(dns.edns.OptionType.NSID, b"")]
    for more in ({}, {"use_edns": 0, "options": options}, {"use_edns": 0, "want_dnssec": True}, {}):
        answer = await ask(port, "www.example.com", **more)
        assert addresses(answer) == ["192.0.2.80"]
        assert (answer.edns, answer.options) == (0 if more else -1, ())
        assert bool(answer.ednsflags & dns.flags.DO) == ("want_dnssec" in more)


async def test_a_long_answer_to_an_external_name_says_that_it_is_cut_and_comes_by_tcp(port) -> None:
    name = "many.default.svc.cluster.local"
    plain, large = await ask(port, name), await ask(port, name, use_edns=0, payload=1232)
    assert plain.flags & dns.flags.TC and large.flags & dns.flags.TC
    assert 20 < len(addresses(plain)) < 40 < len(addresses(large)) < 80
    whole = await ask(port, name, tcp=True)
    assert not whole.flags & dns.flags.TC and len(addresses(whole)) == 100
    assert len(addresses(await ask(port, "many.example.com", tcp=True))) == 100


ALIASES = [
    ("out", "A", ["www.example.com.", "192.0.2.80"]),
    ("first", "A", ["second.default.svc.cluster.local.", "www.example.com.", "192.0.2.80"]),
    ("domain", "MX", ["example.com.", "10 mail.example.com.", "20 mail.backup.example.com."]),
    ("domain", "NAPTR", ["example.com.", '10 20 "s" "SIP+D2U" "" _sip._udp.example.com.']),
    ("domain", "SOA", ["example.com.", "ns.example.com. hostmaster.example.com. 1 3600 600 86400 60"]),
    ("sip", "SRV", ["_sip._tcp.example.com.", "1 2 5060 mail.example.com."]),
]


@pytest.mark.parametrize(("name", "kind", "wanted"), ALIASES)
async def test_records_of_any_type_are_found_behind_an_external_name(port, name: str, kind: str, wanted: list[str]) -> None:
    answer = await ask(port, f"{name}.default.svc.cluster.local", kind)
    assert answer.rcode() == dns.rcode.NOERROR
    assert sorted(item.to_text() for rrset in answer.answer for item in rrset) == sorted(wanted)


async def test_an_external_name_whose_target_does_not_exist_says_so_for_as_long_as_the_zone_does(port) -> None:
    answer = await ask(port, "none.default.svc.cluster.local")
    assert answer.rcode() == dns.rcode.NXDOMAIN
    assert [item.to_text() for rrset in answer.answer for item in rrset] == ["none.example.com."]
    assert [(rrset.rdtype, rrset.name.to_text()) for rrset in answer.authority] == [(dns.rdatatype.SOA, "example.com.")]


@pytest.mark.parametrize("name", ["pool.example.com", "alias.example.com", "pool.default.svc.cluster.local"])
async def test_addresses_that_are_kept_take_turns(port, name: str) -> None:
    """BIND is set up to keep to one order here, so all turns are ours."""
    answers = [await ask(port, name) for _ in range(60)]
    assert {frozenset(addresses(answer)) for answer in answers} == {frozenset({"192.0.2.1", "192.0.2.2", "192.0.2.3"})}
    assert len(Counter(addresses(answer)[0] for answer in answers)) == 3  # misses by chance: 3 * (2/3)**60
