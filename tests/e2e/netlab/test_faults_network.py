"""Faults of links, routers and racks, and the life of a fault. The hosts are silent, so hits can be counted exactly."""

import json
import signal
import subprocess
import sys

import pytest

from moorings_labs.cluster import run
from moorings_labs.faults import records
from moorings_labs.lab import find_lab
from moorings_labs.layout import FAULT_KEEPER
from moorings_labs.node import node_processes
from moorings_labs.pytest_plugin import temporary_lab

from .fault_probes import arrivals, is_cut, listed, reaches

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
CLUSTER = """
lab:
  profile: default
  ipv6: true
  racks: {count: 2, spines: 2, nodes: 0, routing: static}
  sites: [{name: branch, nat: true, link: {delay: 100ms}}]
  nodes: [{name: server, roles: [server, node]}]
  hosts:
  - {name: a, switches: [rack-1]}
  - {name: b, switches: [rack-1]}
  - {name: c, switches: [rack-2]}
  - {name: far, switches: [branch]}
"""
DYING_TEST = """
import os, signal
def test_dies(lab):
    with lab.fault("partition", "a"), lab.fault("kill", "b"):
        os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as cluster:
        yield cluster


def inside(lab, device, *command):
    return run(["nsenter", f"--net={find_lab(lab.name).topology.device(device).netns}", *command]).stdout


def test_the_end_of_an_inner_partition_leaves_the_outer(lab):
    with lab.fault("partition", "a", peer="b") as outer:
        with lab.fault("partition", "a", peer="c") as inner, lab.fault("partition", "a", peer="b"):
            assert is_cut(lab, "a", "c") and is_cut(lab, "c", "a", ipv6=True)
            assert reaches(lab, "b", "c")
        assert is_cut(lab, "a", "b") and reaches(lab, "a", "c")
        assert inner.hits == 10 and outer.hits >= 5
        assert [fault["id"] for fault in json.loads(lab.moorings("status", "-o", "json").stdout)["faults"]] == [outer.id]
        lab.moorings("fault", "heal", "b")
        assert reaches(lab, "a", "b")
    assert "fault" not in inside(lab, "rack-1", "nft", "list", "tables")


def test_a_one_way_partition_lets_neighbours_find_each_other(lab):
    with lab.fault("partition", "a", one_way=True):
        inside(lab, "b", "ip", "neighbour", "flush", "all")
        for ipv6 in (False, True):
            assert reaches(lab, "b", "a", ipv6=ipv6) and is_cut(lab, "a", "b", ipv6=ipv6)


def test_an_isolated_host_answers_for_its_own_addresses_only(lab):
    own = find_lab(lab.name).topology.links_of("a")[0].end("a").ips
    foreign = (own[0].rpartition(".")[0] + ".222", own[1].rpartition(":")[0] + ":222")
    with lab.fault("partition", "a"):
        inside(lab, "b", "ip", "neighbour", "flush", "all")
        for address in foreign:
            inside(lab, "a", "ip", "address", "add", address, "dev", "eth0", "nodad")
        for address in (*foreign, *own):
            inside(lab, "b", "bash", "-c", f"echo > /dev/udp/{address}/9")
        neighbours = {entry["dst"] for entry in json.loads(inside(lab, "b", "ip", "-j", "neighbour")) if "lladdr" in entry}
        for address in foreign:
            inside(lab, "a", "ip", "address", "delete", address, "dev", "eth0")
    assert neighbours & {*own, *foreign} == set(own)


def test_a_later_loss_replaces_an_earlier_while_it_lasts(lab):
    assert reaches(lab, "a", "c")
    with lab.fault("loss", "a", peer="c", percent=50) as heavy:
        with lab.fault("loss", "a", peer="c", percent=0.5) as light:
            arrivals(lab, "a", "c", 20_000)
        assert 45 < light.hits < 160  # 5.5 standard deviations
        lost = 200 - len(arrivals(lab, "a", "c", 200))
    assert 60 < lost == heavy.hits < 140


def test_a_rack_is_cut_off_and_stays_whole(lab):
    with lab.fault("partition", "rack-1") as fault:
        assert reaches(lab, "a", "b") and is_cut(lab, "a", "c") and is_cut(lab, "c", "b")
    assert fault.hits >= 10 and len(fault.record.links) == 2


def test_a_peer_behind_nat_is_found(lab):
    with lab.fault("loss", "a", peer="far", percent=100) as fault:
        assert is_cut(lab, "far", "a") and reaches(lab, "far", "b")
    assert fault.hits == 5


def test_links_lose_their_carrier_and_all_routes_return(lab):
    def routes():
        names = ("a", "leaf-1", "leaf-2", "spine-1", "spine-2", "border")
        return {
            (name, line.strip()) for name in names for flag in ("-4", "-6") for line in inside(lab, name, "ip", flag, "route").splitlines()
        }

    before = routes()
    with lab.fault("link-down", "spine-1") as fault:
        with lab.fault("link-down", "rack-1"), lab.fault("link-down", "spine-2"), lab.fault("link-down", "a"):
            assert "NO-CARRIER" in inside(lab, "a", "ip", "link", "show", "eth0")
            assert is_cut(lab, "b", "c")
        assert inside(lab, "spine-1", "ip", "link").count("NO-CARRIER") == fault.hits == 3
        assert all(reaches(lab, "b", "c", ipv6=ipv6) for ipv6 in (False, True) * 5)
    lab.wait_for("the routes are back", lambda: routes() == before, 5)
    assert reaches(lab, "a", "c") and reaches(lab, "c", "a", ipv6=True)


@pytest.mark.alone
def test_a_delay_adds_to_that_of_the_link(lab):
    def seconds(source, destination):
        return min(arrivals(lab, source, destination, silence=5)[0] for _ in range(5))

    with lab.fault("delay", "branch-router:border", delay="300ms", jitter="10ms", one_way=True) as fault:
        with lab.fault("delay", "branch-router:border", delay="100ms"):
            assert 0.2 <= seconds("far", "a") < 0.39
        assert seconds("far", "a") >= 0.39
    assert 0.1 <= seconds("far", "a") < 0.2
    assert fault.hits >= 5


def test_rate_and_mtu_hold_together_and_end_alone(lab):
    with lab.fault("rate", "b", rate="200kbit") as rate:
        with lab.fault("mtu", "b", mtu=1300) as mtu:
            assert is_cut(lab, "a", "b", size=1273) and reaches(lab, "a", "b", size=1272)
        assert arrivals(lab, "a", "b", 10, size=1400, silence=5)[9] > 0.45
    assert arrivals(lab, "a", "b", 10, size=1400, silence=5)[9] < 0.45
    assert rate.hits >= 11 and mtu.hits == 1


def test_a_fault_of_a_link_outlasts_the_power_of_its_host(lab):
    with lab.fault("link-down", "b:rack-1"), lab.fault("partition", "b") as of_host:
        with lab.fault("kill", "rack-1") as kill:
            assert (kill.hits, of_host.record.reason) == (2, "powered off")
        assert "NO-CARRIER" in inside(lab, "b", "ip", "link", "show", "eth0")
    assert reaches(lab, "a", "b")


def test_a_fault_ends_with_its_duration(lab):
    fault_id = lab.moorings("fault", "partition", "a", "--duration", "10s").stdout.strip()
    assert is_cut(lab, "a", "b")
    lab.wait_for("it has healed", lambda: arrivals(lab, "a", "b"))
    assert listed(lab, "--all")[fault_id]["reason"] == "expired"


def test_faults_heal_when_pytest_is_killed_in_a_reused_lab(lab, tmp_path):
    (tmp_path / "test_dies.py").write_text(DYING_TEST)
    result = subprocess.run([sys.executable, "-m", "pytest", "--lab-reuse", lab.name], cwd=tmp_path, capture_output=True, check=False)
    assert result.returncode == -signal.SIGKILL, result.stdout
    lab.wait_for("they have healed", lambda: not records.active(find_lab(lab.name)))
    assert [fault.reason for fault in records.history(find_lab(lab.name))[-2:]] == ["owner ended"] * 2
    assert reaches(lab, "a", "b")


def test_the_next_run_heals_what_a_killed_keeper_has_left(lab, tmp_path):
    (tmp_path / "test_next.py").write_text("def test_next(lab): pass")
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as owner:
        lab.moorings("fault", "partition", "a", f"--owner={owner.pid}")
        node_processes.send(node_processes.pid_of(find_lab(lab.name).layout, FAULT_KEEPER))
    assert is_cut(lab, "a", "b")
    subprocess.run([sys.executable, "-m", "pytest", "--lab-reuse", lab.name], cwd=tmp_path, check=True)
    assert reaches(lab, "a", "b")


@pytest.mark.parametrize(
    ("words", "code", "text"),
    [
        ("link-down a:c", 4, "has no link 'a:c'"),
        ("partition app=nothing", 4, "no running pod"),
        ("freeze spine-1", 2, "can't hit the router spine-1"),
        ("partition rack-1 --peer a", 2, "expected a node other than"),
        ("mtu a --mtu 1200", 2, "at least 1280"),
        ("delay switch", 2, "ends on this machine"),
        ("rate a --rate 10", 2, "such as 10Mbit"),
        ("loss a --percent nan", 2, "--percent"),
        ("loss a --duration 0", 2, "above 0"),
        ("heal f9999", 4, "has no fault 'f9999'"),
    ],
)
def test_a_wrong_fault_is_refused_and_leaves_no_record(lab, words, code, text):
    next_id = records.next_id(find_lab(lab.name))
    result = lab.moorings("fault", *words.split(), check=False)
    assert result.returncode == code and text in result.stderr, result.stderr
    assert records.next_id(find_lab(lab.name)) == next_id
