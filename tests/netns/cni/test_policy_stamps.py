"""An open connection is judged once for each state of the policies, and no stamp lets it outlast one that denies it."""

import asyncio
import re
import socket
from contextlib import closing

import pytest
from cni_support import until
from policy_world import LONG, SHORT, World

from moorings_cni import egress_rules
from moorings_cni.network_policy import nftables_enforcer, stamps
from moorings_core.kernel.conntrack import Conntrack
from moorings_core.kernel.namespaces import call_in

pytestmark = pytest.mark.netns


def only(*ports):
    return "x", {"podSelector": {}, "ingress": [{"ports": [{"protocol": "UDP", "port": port} for port in ports]}]}


class Talk:
    """A flow from y/a to port 80 of x/a, which stays in conntrack while it is silent."""

    def __init__(self, world, address):
        self.node = world.pods["x/a"].node
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        self._socket = call_in(world.pods["y/a"].path, lambda: socket.socket(family, socket.SOCK_DGRAM))
        self._socket.connect((address, 80))

    def close(self):
        self._socket.close()

    def is_answered(self, seconds=LONG):
        self._socket.settimeout(seconds)
        self._socket.send(b"?")
        try:
            return bool(self._socket.recv(100))
        except TimeoutError:
            return False

    def has_mark(self, bits):
        with closing(Conntrack(self.node.path)) as conntrack:
            return self._socket.getsockname()[1] in {flow.original.source_port for flow in conntrack.marked(bits)}

    def judgements(self, packets):
        """Send packets, and return how many of them the policies have judged."""
        before = self._count()
        assert all(self.is_answered() for _ in range(packets))
        return self._count() - before

    def _count(self):
        return sum(map(int, re.findall(r"udp \. 80 counter packets (\d+)", self.node.sh("nft", "list", "ruleset"))))


def current_stamp(node):
    found = re.search(r"== (0x\w+)", node.sh("nft", "list", "chain", "inet", "moorings_policy", "pass_stamped"))
    return int(found[1], 16) if found else None


@pytest.fixture
def world(fabric, monkeypatch):
    monkeypatch.setattr(nftables_enforcer, "ERASE_PAUSE", 0)
    with closing(World(fabric(nodes=1, six=True))) as made:
        made.obey(only(80))
        until(lambda: current_stamp(made.fabric.nodes[0]), what="connections get stamps")
        yield made


@pytest.fixture
def talk(world, request):
    with closing(Talk(world, world.addresses("x/a")[getattr(request, "param", 0)])) as made:
        yield made


both_families = pytest.mark.parametrize("talk", [0, 1], ids=["IPv4", "IPv6"], indirect=True)


@both_families
def test_a_connection_is_judged_once_after_each_change_and_stops_at_once(world, talk):
    assert talk.judgements(10) == 1
    world.add("x", "new", 0, {})
    world.settle()
    assert talk.judgements(10) == 1
    world.obey(only(81))
    assert not talk.is_answered(SHORT)
    world.obey(only(80))
    assert talk.is_answered()


def test_a_change_of_elements_alone_stops_a_stamped_connection(world, talk):
    world.obey(only(80), only(81))
    assert talk.judgements(3) == 1
    world.client.remove(nftables_enforcer.NETWORK_POLICIES, "p0", "x")
    world.settle()
    assert not talk.is_answered(SHORT)


@both_families
@pytest.mark.parametrize("occasion", ["restart", "wrap-around"])
def test_a_denied_connection_stays_closed_when_its_stamp_is_used_again(world, talk, monkeypatch, occasion):
    def is_used_again():
        world.obey(only(next(ports)))
        return until(lambda: current_stamp(talk.node)) == stamp

    assert talk.judgements(3) == 1
    stamp, ports = current_stamp(talk.node), iter(range(1000, 3000))
    monkeypatch.setattr(stamps, "every", lambda: frozenset([stamp]))
    world.obey(only(81))
    assert talk.has_mark(stamp)
    if occasion == "restart":
        talk.node.stop()
        talk.node.start()
    else:
        talk.node.exchange.component.policies.table._unused_stamps.clear()
    until(is_used_again)
    assert not talk.is_answered(SHORT)


def test_a_stamped_connection_lasts_while_the_agent_is_away(talk):
    assert talk.judgements(3) == 1
    talk.node.stop()
    assert talk.judgements(3) == 0


def test_a_flush_stops_a_stamped_connection_until_the_repair(talk, monkeypatch):
    may_go_on, is_held = asyncio.Event(), asyncio.Event()
    next_round = nftables_enforcer.PolicyEnforcer._round

    async def held_round(enforcer):
        is_held.set()
        await may_go_on.wait()
        await next_round(enforcer)

    assert talk.judgements(3) == 1
    monkeypatch.setattr(nftables_enforcer.PolicyEnforcer, "_round", held_round)
    until(is_held.is_set)
    talk.node.sh("nft", "flush", "ruleset")
    assert talk.has_mark(stamps.SIGNATURE)
    assert not talk.is_answered(SHORT)
    talk.node.loop.call_soon_threadsafe(may_go_on.set)
    until(lambda: talk.is_answered(SHORT))


@pytest.mark.parametrize(("mark", "is_stamped"), [(0x1, False), (0x40000, False), (0x80000000, False), (egress_rules.MARK, True)])
def test_the_marks_of_others_stay(talk, mark, is_stamped):
    rules = f"table inet other {{ chain c {{ type filter hook prerouting priority 0; ct status & confirmed == 0 ct mark set {mark}; }}; }}"
    talk.node.sh("nft", rules)
    assert talk.judgements(3) == (1 if is_stamped else 3)
    assert talk.has_mark(stamps.SIGNATURE) == is_stamped
    call_in(talk.node.path, stamps.erase)
    assert talk.has_mark(mark)
    assert not talk.has_mark(stamps.SIGNATURE)


def test_stamps_are_erased_in_other_zones_of_conntrack(talk):
    talk.node.sh("nft", "table inet other { chain c { type filter hook prerouting priority raw; ct zone set 7; }; }")
    assert talk.judgements(3) == 1
    call_in(talk.node.path, stamps.erase)
    assert talk.judgements(3) == 1
