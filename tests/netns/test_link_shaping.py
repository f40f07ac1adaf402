"""Links with real traffic: by the relay, and by netem on a kernel that has it (`python -m tests.vm links`)."""

import os
import shutil
import signal
import socket
import statistics
import subprocess

import pytest
from tests.support.two_hosts import RIGHT, RIGHT6, two_hosts
from tests.vm import machine

from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.links import LinkProperties
from moorings_labs.links import netem, relay_client
from moorings_labs.links.directions import Counters
from moorings_labs.links.ends import End, LinkError, LinkGone
from moorings_testing import until

pytestmark = [pytest.mark.netns, pytest.mark.alone]
either_middle = pytest.mark.parametrize("bridged", [True, False], ids=["bridge", "router"])


@pytest.fixture
def bridged():
    return True


@pytest.fixture
def hosts(bridged):
    assert netem.is_available() or not machine.is_inside()
    with two_hosts(bridged=bridged) as hosts:
        yield hosts


@pytest.fixture
def relayed(monkeypatch):
    monkeypatch.setattr(netem, "is_available", lambda: False)
    with two_hosts(bridged=False) as hosts:
        hosts.shape(delay=0.02)
        yield hosts


def shortest_trip(hosts, address=RIGHT):
    """Spread the pings over more than a round trip, so that one pause of the machine does not delay them all."""
    return min(hosts.ping(address, count=20).values())


def relay_of(hosts):
    return relay_client.pid(hosts.directory / "links")


def has_ended(pid):
    return subprocess.run(["grep", "-qs", "links.relay", f"/proc/{pid}/cmdline"], check=False).returncode != 0


def test_a_link_and_its_fault_change_independently(hosts):
    hosts.shaper.apply(hosts.port, hosts.host, LinkProperties(delay=0.1), layer="faults")
    hosts.shape(delay=0.02)
    assert 140 <= shortest_trip(hosts) < 170
    hosts.shape()
    assert 100 <= shortest_trip(hosts) < 120
    hosts.shape(delay=0.01)
    hosts.shaper.apply(hosts.port, hosts.host, LinkProperties(), layer="faults")
    assert 20 <= shortest_trip(hosts) < 40


@either_middle
def test_a_delay_is_set_twice_changed_and_removed(hosts):
    hosts.shape(delay=0.02)
    hosts.shape(delay=0.02)
    for address in (RIGHT, RIGHT6):
        assert 40 <= shortest_trip(hosts, address) < 55
    hosts.shaper.apply(hosts.port, hosts.host, LinkProperties(delay=0.05))
    assert 70 <= shortest_trip(hosts) < 85
    assert hosts.shaper.counters(hosts.port, hosts.host).packets >= 60
    assert not hosts.shaper.problems()
    hosts.shape()
    assert shortest_trip(hosts) < 15 and shortest_trip(hosts, RIGHT6) < 15
    assert hosts.shaper.counters(hosts.port, hosts.host) == Counters()
    assert "tbf" not in hosts.run("middle", "tc", "qdisc")


def test_ping_at_an_end_of_the_link_sees_both_directions(hosts):
    hosts.shape(delay=0.02)
    summary = hosts.run("right", "ping", "-qc3", "-i0.1", "10.9.1.2")
    assert float(summary.partition(" = ")[2].partition("/")[0]) >= 40


def test_jitter_varies_the_delay_and_keeps_the_order(hosts):
    hosts.shaper.apply(hosts.port, hosts.host, LinkProperties(delay=0.04, jitter=0.03))
    trips = hosts.ping(count=80)
    assert list(trips) == sorted(trips)
    assert 10 <= min(trips.values()) < 35 and statistics.stdev(trips.values()) > 5


@pytest.mark.parametrize("address", [RIGHT, RIGHT6])
def test_the_rate_limits_tcp(hosts, address):
    hosts.shape(rate=4_000_000, delay=0.005)
    assert 2_500_000 < hosts.transfer(1_000_000, address) < 4_000_000


@either_middle
def test_fractional_loss_hits_single_segments_of_forwarded_tcp(hosts):
    hosts.shaper.apply(hosts.port, hosts.host, LinkProperties(loss=0.5))
    hosts.transfer(30_000_000, timeout=200)
    counters = hosts.shaper.counters(hosts.port, hosts.host)
    assert counters.packets > 20_000
    assert 0.25 < 100 * counters.dropped / counters.packets < 0.8


def test_total_loss_has_one_direction_and_the_sender_is_not_told(hosts):
    hosts.shaper.apply(hosts.host, hosts.port, LinkProperties(loss=100))
    with hosts.socket("left", RIGHT, socket.SOCK_DGRAM) as left, hosts.socket("right", RIGHT, socket.SOCK_DGRAM) as right:
        right.bind((RIGHT, 7))
        right.settimeout(5)
        left.settimeout(0.3)
        left.sendto(b"?", (RIGHT, 7))
        right.sendto(*right.recvfrom(1))
        with pytest.raises(TimeoutError):
            left.recv(1)


def test_offload_does_not_carry_tcp_through_a_small_mtu(hosts):
    hosts.ip("middle", "link add br1 up type bridge", "link add near up master br0 type veth peer name far", "link set far up master br1")
    hosts.ip("middle", "link set right master br1")
    ends = [End(hosts.path("middle"), name) for name in ("near", "far")]
    for sender, receiver in (ends, ends[::-1]):
        hosts.shaper.apply(sender, receiver, LinkProperties(mtu=1300))
    assert hosts.transfer(1000)
    with pytest.raises(TimeoutError):
        hosts.transfer(4 * 1448, timeout=1)
    for sender, receiver in (ends, ends[::-1]):
        hosts.shaper.apply(sender, receiver, LinkProperties())
    assert hosts.transfer(100_000)


def test_a_pods_bandwidth_limit_holds_during_a_delay_and_after_it(hosts):
    hosts.run(
        "middle", "tc", *["qdisc", "add", "dev", "right", "root", "handle", "1:", "tbf", "rate", "4mbit", "burst", "10k", "limit", "100k"]
    )
    hosts.shape(delay=0.01)
    assert shortest_trip(hosts) >= 20 and hosts.transfer(400_000) < 4_200_000
    hosts.shape()
    assert shortest_trip(hosts) < 15 and hosts.transfer(400_000) < 4_200_000


@pytest.mark.parametrize("delay", [0, 0.01])
def test_a_link_that_is_made_again_has_only_its_new_properties(hosts, delay):
    hosts.shape(delay=0.05, mtu=1400)
    hosts.ip("middle", "link delete right")
    delete_right(hosts)
    assert not hosts.shaper.problems()
    with pytest.raises(LinkGone):
        hosts.shape(delay=0.05)
    hosts.plug("right", 2)
    hosts.shape(delay=delay)
    hosts.run("left", "ping", "-c1", "-i0.1", "-w20", RIGHT)
    assert 2000 * delay <= shortest_trip(hosts) < 2000 * delay + 15


def test_shaping_that_another_program_removes_is_reported_and_restored(hosts):
    hosts.shape(delay=0.02)
    hosts.run("right", *("tc qdisc delete dev eth0 root" if netem.is_available() else "iptables -t raw -F").split())
    with pytest.raises(LinkError, match="has lost its delay 20ms"):
        hosts.shaper.check()
    assert shortest_trip(hosts) >= 40


def test_the_callers_own_namespace_is_refused(hosts):
    with pytest.raises(LinkError, match="eth0 is an interface of this machine"):
        call_in(hosts.host.netns, lambda: hosts.shape(delay=0.02))


@pytest.mark.parametrize("is_healed_first", [False, True])
async def test_a_dead_relay_cuts_its_links_and_is_reported_once(relayed, is_healed_first):
    relay = relay_of(relayed)
    assert relay
    os.kill(relay, signal.SIGKILL)
    await until(lambda: not relay_of(relayed), "the relay is dead")
    assert not relayed.ping(count=1)
    if is_healed_first:
        relayed.shape()
    with pytest.raises(LinkError, match="relay that shapes links has died"):
        relayed.shaper.check()
    relayed.shaper.check()
    assert (shortest_trip(relayed) < 40) == is_healed_first


def test_the_relay_delivers_waiting_packets_when_a_delay_ends(relayed):
    relayed.shape(delay=60)
    with relayed.socket("left", RIGHT, socket.SOCK_DGRAM) as left, relayed.socket("right", RIGHT, socket.SOCK_DGRAM) as right:
        right.bind((RIGHT, 7))
        right.settimeout(5)
        left.sendto(b"?", (RIGHT, 7))
        relayed.shape()
        assert right.recv(1) == b"?"


async def test_the_relay_lets_go_of_a_deleted_namespace_and_ends_with_its_directory(relayed):
    relay = relay_of(relayed)
    delete_right(relayed)
    await until(lambda: relayed.port.find() is None, "the namespace has taken its veth with it")
    assert not has_ended(relay)
    shutil.rmtree(relayed.directory / "links")
    await until(lambda: has_ended(relay), "the relay has ended")


def delete_right(hosts):
    hosts.names.remove("right")
    subprocess.run(["ip", "netns", "delete", f"{hosts.prefix}-right"], check=True)
