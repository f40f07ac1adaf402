"""Which node answers for an address: nodes in virtual time that freeze, lose their link or the API server; and what they say."""

import asyncio
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from moorings_cloud.metal.announcements import EVERY, GAPS, Announcements
from moorings_cloud.metal.eligibility import SERVICE_NAME, Nodes, slim
from moorings_cloud.metal.heartbeat import ENTRIES, ENTRY, Claims, decode, encode
from moorings_cloud.metal.heartbeat_listener import Listener
from moorings_cloud.metal.lease_cleaner import lease_name
from moorings_cloud.metal.lease_records import LeaseRecords
from moorings_cloud.metal.ownership import BEAT, FENCE, SILENCE, SPREAD, Ownership
from moorings_core.client.resources import LEASES
from moorings_core.ports.objects import Key
from moorings_testing import in_memory_api, until
from moorings_testing.builders import service

STEP = 0.01
ADDRESSES = tuple(f"192.0.2.{n}" for n in range(1, 9))


class World:
    """Nodes on one link. frozen: those that are stopped; cut: those whose frames go nowhere."""

    def __init__(self, *names: str) -> None:
        self.now = 100.0
        self.nodes = {name: Ownership(name, self.now) for name in names}
        self.frozen: set[str] = set()
        self.cut: set[str] = set()
        self.queues: dict[str, list] = {name: [] for name in names}
        self.due = dict.fromkeys(names, self.now)
        self.heard = dict.fromkeys(names, self.now)
        self.claims: dict[str, dict] = {name: {} for name in names}
        self.double = self.dark = self.most_double = 0.0
        for node in self.nodes.values():
            for address in ADDRESSES:
                node.want(address, address, self.now)

    def send(self, name: str) -> None:
        node = self.nodes[name]
        node.sent = self.now
        if self.claims[name] != node.mine:
            self.claims[name] = dict(node.mine)
        for other, queue in self.queues.items():
            if other != name and not {name, other} & self.cut:
                queue.append((name, self.claims[name], node.seen))

    def run(self, seconds: float) -> None:
        for _ in range(round(seconds / STEP)):
            self.now += STEP
            for name, node in self.nodes.items():
                if name not in self.frozen:
                    self.turn(name, node)
            answering = [len(self.answering(address)) for address in ADDRESSES]
            self.double = self.double + STEP if max(answering) > 1 else 0.0
            self.most_double = max(self.double, self.most_double)
            self.dark = 0.0 if min(answering) else self.dark + STEP

    def turn(self, name: str, node: Ownership) -> None:
        before = set(node.mine)
        heard, self.queues[name] = self.queues[name], []
        urgent = [node.hear(*beat, self.now) for beat in heard]
        if self.now >= self.due[name] or any(urgent) or before != set(node.mine):
            self.heard[name] = self.heard[name] if name in self.cut else self.now
            node.tick(self.now, self.heard[name])
            if any(urgent) or before != set(node.mine) or (node.mine and self.now >= node.sent + BEAT):
                self.send(name)
            self.due[name] = self.now + node.wait(self.now)

    def answering(self, address: str) -> list[str]:
        """Who answers on the link that clients are on."""
        return [
            name for name, node in self.nodes.items()
            if address in node.mine and self.now < node.answers_until() and name not in self.frozen | self.cut
        ]  # fmt: skip

    def settled(self) -> dict[str, str]:
        """Return the one node that answers for each address."""
        found = {address: self.answering(address) for address in ADDRESSES}
        assert all(len(names) == 1 for names in found.values()), found
        return {address: names[0] for address, names in found.items()}


def test_every_address_has_one_node_and_they_are_spread() -> None:
    world = World("a", "b", "c")
    world.run(1.0)
    assert len(set(world.settled().values())) == 3 and world.most_double <= BEAT
    before = world.settled()
    world.run(5.0)
    assert world.settled() == before


@pytest.mark.parametrize("how", ["frozen", "cut"])
def test_a_node_that_is_gone_is_replaced_within_a_second_and_gives_way_when_it_is_back(how) -> None:
    world = World("a", "b", "c")
    world.run(1.0)
    before = world.settled()
    gone = before[ADDRESSES[0]]
    getattr(world, how).add(gone)
    world.run(SILENCE + SPREAD + 2 * STEP)
    after = world.settled()
    assert gone not in after.values()
    assert all(after[address] == node for address, node in before.items() if node != gone), "the others' addresses stay"
    world.run(3.0)
    getattr(world, how).clear()
    world.run(1.0)
    assert world.settled() == after and world.most_double <= BEAT


def test_a_node_that_leaves_or_is_excluded_is_replaced_at_once() -> None:
    world = World("a", "b")
    world.run(1.0)
    for address in ADDRESSES:
        world.nodes["a"].unwant(address)
    world.send("a")
    world.run(SPREAD + 2 * STEP)
    assert set(world.settled().values()) == {"b"}


def test_a_node_that_alone_hears_of_no_change_is_relieved_and_all_go_on_while_none_does() -> None:
    world = World("a", "b")
    world.run(1.0)
    before = world.settled()
    world.run(10.0)
    assert world.settled() == before, "no API server for anybody"
    world.nodes["b"].saw(7)
    world.run(2.5)
    assert world.settled() == before
    world.run(1.0)
    assert set(world.settled().values()) == {"b"} and world.most_double <= BEAT


def test_an_address_is_left_to_somebody_without_heartbeats_for_as_long_as_is_said() -> None:
    world = World("a")
    world.run(1.0)
    world.nodes["a"].stand_back(ADDRESSES[0], world.now + 3.0)
    world.run(2.9)
    assert world.answering(ADDRESSES[0]) == [] and world.answering(ADDRESSES[1]) == ["a"]
    world.run(0.1 + SPREAD + 2 * STEP)
    assert world.answering(ADDRESSES[0]) == ["a"]


events = st.lists(st.tuples(st.sampled_from(["frozen", "cut"]), st.sampled_from("abc"), st.floats(0.05, 2.5)), max_size=8)


@settings(max_examples=40, deadline=None)
@given(events)
def test_whatever_freezes_and_comes_back_two_answer_no_longer_than_a_beat(changes) -> None:
    world = World("a", "b", "c")
    world.run(1.0)
    for how, name, seconds in changes:
        getattr(world, how).symmetric_difference_update({name})
        world.run(seconds)
    assert world.most_double <= BEAT + STEP
    world.frozen.clear()
    world.cut.clear()
    world.run(2.0)
    world.settled()


def test_a_frozen_node_is_silent_by_its_own_clock_before_another_takes_over() -> None:
    assert FENCE < SILENCE
    node = Ownership("a", 0.0)
    node.want("192.0.2.1", "g", 0.0)
    for tenth in range(10):
        node.tick(tenth / 10, 0.0)
    assert node.mine == {"192.0.2.1": 1}
    node.sent = 1.0
    assert node.answers_until() < 1.0 + SILENCE
    node.tick(5.0, 5.0)
    assert node.mine == {}, "it listens first"


def test_heartbeats_carry_long_lists_and_are_read_once() -> None:
    claims = {f"10.0.{n // 250}.{n % 250}": n for n in range(1, 3 * ENTRIES)} | {"2001:db8::1": 7}
    datagrams = list(encode("node-1", 5, 1, 99, Claims(claims), b"key"))
    assert len(datagrams) == 3 and max(map(len, datagrams)) <= 1280 - 48
    assert decode(datagrams[0], b"other") is None and decode(b"", b"key") is None and decode(datagrams[0][:-1], b"key") is None
    listener = Listener()
    beats = [decode(datagram, b"key") for datagram in datagrams]
    assert [beat.seen for beat in beats] == [99, 99, 99]
    heard = [listener.take(beat) for beat in beats][-1]
    assert heard == (claims, claims.keys())
    assert listener.take(beats[0]) is None, "a repeated datagram"
    again = [listener.take(decode(datagram, b"key")) for datagram in encode("node-1", 5, 2, 99, Claims(claims), b"key")]
    assert all(each.claims is heard.claims and not each.changed for each in again), "nothing is read anew"
    (short,) = (decode(datagram, b"key") for datagram in encode("node-1", 5, 3, 99, Claims({"10.0.0.1": 1}), b"key"))
    assert listener.take(short).claims == {"10.0.0.1": 1}
    (fresh,) = (decode(datagram, b"key") for datagram in encode("node-1", 6, 1, 99, Claims(), b"key"))
    assert listener.take(fresh).claims == {}, "the node has started again"


@given(st.lists(st.lists(st.tuples(st.integers(0, 11), st.integers(0, 2)), max_size=9), max_size=8))
def test_the_changed_parts_tell_a_listener_what_whole_heartbeats_do(steps) -> None:
    listener = Listener()
    with patch("moorings_cloud.metal.heartbeat.ENTRIES", 2):
        claims = Claims()
        for count, step in enumerate(steps):
            before = dict(claims)
            for number, term in step:
                claims.pop(f"10.0.0.{number}", None) if term == 0 else claims.update({f"10.0.0.{number}": term})
            touched, parts = claims.take_changes()
            assert {address for address, _ in before.items() ^ dict(claims).items()} <= set(touched)
            assert len(parts) <= len(step) + 1 and all(len(claims.entries(part)) <= 2 * ENTRY.size for part in range(claims.parts))
            some = [listener.take(decode(datagram, b"")) for datagram in encode("n", 1, count, 0, claims, b"", parts)]
            new = Listener()
            every = [new.take(decode(datagram, b"")) for datagram in encode("n", 1, count, 0, claims, b"")]
            assert some[-1].claims == every[-1].claims == dict(claims)
            assert {address for address, _ in before.items() ^ dict(claims).items()} <= some[-1].changed <= set(touched)


@given(st.lists(st.tuples(st.dictionaries(st.sampled_from(ADDRESSES), st.integers(1, 2)), st.sets(st.integers(0, 3))), max_size=6))
def test_a_whole_heartbeat_makes_up_for_lost_datagrams(steps) -> None:
    listener, own = Listener(), Ownership("own", 0.0)
    with patch("moorings_cloud.metal.heartbeat.ENTRIES", 2):
        for count, (claims, lost) in enumerate(steps):
            for part, datagram in enumerate(encode("n", 1, count, 0, Claims(claims), b"")):
                if part not in lost:
                    heard = listener.take(decode(datagram, b""))
                    own.hear("n", heard.claims, 0, 0.0, heard.changed)
            if not lost:
                assert heard.claims == claims and set(filter(own.is_claimed, ADDRESSES)) == claims.keys()


def test_announcements_come_often_then_now_and_then() -> None:
    plan = Announcements()
    plan.start("a", 0.0)
    times = [now / 10 for now in range(800) for _ in plan.due(now / 10)]
    assert times[: len(GAPS) + 1] == [0.0, 0.2, 1.0, 2.0, 4.0] and times[5] == pytest.approx(4.0 + EVERY)
    plan.start("2001:db8::1", 0.0)
    assert [now / 10 for now in range(50) for _ in plan.due(now / 10)] == [0.0, 1.0, 2.0, 4.0]
    plan.start("a", 80.0)
    assert "a" in list(plan.due(80.0))
    plan.stop("a")
    plan.stop("2001:db8::1")
    assert list(plan.due(1000.0)) == []


def node(name: str, *, ready: bool = True, labels: dict | None = None, **spec) -> dict:
    conditions = [{"type": "Ready", "status": str(ready)}]
    return slim(
        {"metadata": {"name": name, "resourceVersion": "1", "labels": labels or {}}, "spec": spec, "status": {"conditions": conditions}}
    )


def endpoints(**ready: bool | None) -> list[dict]:
    """ready None: the endpoint is ending and still serves."""
    found = []
    for name, is_ready in ready.items():
        conditions = {"ready": bool(is_ready)} | ({} if is_ready is not None else {"serving": True, "terminating": True})
        found.append({"nodeName": name, "conditions": conditions})
    return [{"metadata": {"namespace": "n", "labels": {SERVICE_NAME: "s"}}, "endpoints": found}]


def test_which_nodes_may_announce() -> None:
    nodes, everywhere, local = Nodes(), {"spec": {}}, {"spec": {"externalTrafficPolicy": "Local"}}
    local["metadata"] = {"namespace": "n", "name": "s"}

    def who(asked: dict, slices: list) -> str:
        for piece in slices:
            nodes.slice_changed(None, piece)
        found = "".join(name for name in "abc" if nodes.may_announce(name, asked))
        for piece in slices:
            nodes.slice_changed(piece, None)
        return found

    for name in "abc":
        assert nodes.changed(None, node(name))
    assert not nodes.changed(node("a"), node("a"))
    assert who(everywhere, []) == "abc" and who(local, []) == ""
    assert who(local, endpoints(a=True, b=False, c=None)) == "a"
    assert who(local, endpoints(b=False, c=None)) == "c", "the last serves until it ends"
    nodes.changed(node("a"), node("a", unschedulable=True))
    assert who(everywhere, []) == "bc"
    assert who(local, endpoints(a=True, b=True)) == "b" and who(local, endpoints(a=True, b=None)) == "a"
    label = "node.kubernetes.io/exclude-from-external-load-balancers"
    assert not nodes.changed(node("b"), node("b", labels={label: "false"}))
    nodes.changed(node("b"), node("b", labels={label: ""}))
    nodes.changed(node("c"), node("c", ready=False))
    assert who(everywhere, []) == "a", "all that are left are being drained"
    nodes.changed(node("a"), node("a", taints=[{"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}]))
    assert who(everywhere, []) == who(local, endpoints(a=True)) == ""


async def test_a_node_that_takes_an_address_writes_its_lease() -> None:
    key = Key("default", "web")
    async with in_memory_api() as api:
        records = LeaseRecords(api.client, "n1", lambda service: made if service == key else None)
        made = await api.create(service("web", type="LoadBalancer"))
        tasks = [asyncio.create_task(work()) for work in (records.leases.run, records.run)]
        try:
            await records.leases.synced()
            records.took(key)
            lease = await until(lambda: records.leases.get(lease_name(made), "kube-system"), "the node writes that it answers")
            assert (lease["spec"]["holderIdentity"], lease["spec"]["leaseTransitions"]) == ("n1", 0)
            await api.client.patch(LEASES, lease["metadata"]["name"], "kube-system", {"spec": {"holderIdentity": "n2"}})
            await until(lambda: records.holder(made) == "n2", "another node has taken it")
            records.took(key)
            await until(lambda: records.leases.get(lease_name(made), "kube-system")["spec"]["holderIdentity"] == "n1", "it is taken back")
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)


def test_the_predecessor_is_the_node_that_answered_last_whatever_its_term() -> None:
    address, own = "192.0.2.1", Ownership("c", 0.0)
    assert own.predecessor(address) == ""
    own.hear("a", {address: 5}, 0, 0.0)
    own.hear("a", {}, 0, 0.1)
    assert own.predecessor(address) == "a"
    own.hear("a", {address: 5}, 0, 0.2)
    own.hear("b", {address: 1}, 0, 0.3)
    own.hear("a", {}, 0, 0.4)
    assert own.predecessor(address) == "b"


def stall(world: World, *names: str) -> None:
    world.frozen = set(names)
    world.run(2)
    world.frozen = set()
    world.run(2)


def test_addresses_go_to_a_node_that_has_not_stalled():
    world = World("a", "b", "c")
    world.run(2)
    stall(world, "a")
    stall(world, "b")
    assert set(world.settled().values()) == {"c"}


def test_addresses_stay_where_they_are_when_all_nodes_stall():
    world = World("a", "b", "c")
    world.run(2)
    stall(world, "a")
    before = world.settled()
    stall(world, "a", "b", "c")
    assert world.settled() == before
