"""`moorings fault` and `lab.fault`: each fault has its effect, and none after it is healed. Then the quick part of the fault matrix."""

import socket
import subprocess
import time
from datetime import datetime

import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_labs.host import cgroups
from moorings_labs.node import node_processes
from moorings_labs.pytest_plugin import temporary_lab
from tests.faults import cells, workloads
from tests.faults.trial import Trials

from . import places

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
QUICK = ("server:disk-full", "agent:freeze", "containerd:kill")


@pytest.fixture(scope="module")
def faulty(request):
    """A lab of its own: what goes wrong here must not reach other tests."""
    with temporary_lab(workloads.CLUSTER, request) as lab:
        yield lab


@pytest.fixture(scope="module")
def trials(faulty):
    return Trials(faulty)


@pytest.mark.parametrize("name", QUICK)
def test_a_cell_of_the_matrix_holds(trials, name):
    outcome = trials.run(next(cell for cell in cells.CELLS if cell.name == name))
    assert outcome.writes and outcome.requests


def arriving(lab, sender, receiver, count=1):
    """Return how many datagrams arrive; neighbours are given, so that a lost ARP request does not count for many."""
    source, target = places.node(lab, sender), places.node(lab, receiver)
    mac = places.layout(lab).mac(target.address)
    lab.node(sender, "ip", "neighbour", "replace", target.address, "lladdr", mac, "dev", "eth0", "nud", "reachable")
    sending, receiving = (call_in(each.netns, lambda: socket.socket(type=socket.SOCK_DGRAM)) for each in (source, target))
    with sending, receiving:
        receiving.bind((target.address, 0))
        receiving.settimeout(0.5)
        for _ in range(count):
            sending.sendto(b"x", receiving.getsockname())
        for arrived in range(count):
            try:
                receiving.recv(1)
            except TimeoutError:
                return arrived
    return count


def create(lab, name):
    return lab.kubectl("create", "configmap", name, "--request-timeout=10s", check=False)


def test_a_partition_cuts_what_it_names_and_nothing_else(faulty):
    ways = [("node-2", "node-3"), ("node-3", "node-2"), ("node-2", "node-1")]
    with faulty.fault("partition", "node-2", peer="node-3", one_way=True):
        assert [arriving(faulty, *way) for way in ways] == [0, 1, 1]
    with faulty.fault("partition", "node-2"):
        assert [arriving(faulty, *way) for way in ways] == [0, 0, 0]
    assert [arriving(faulty, *way) for way in ways] == [1, 1, 1]


def test_loss_drops_about_its_share(faulty):
    with faulty.fault("loss", "node-2", percent=50, peer="node-3"):
        assert 60 < arriving(faulty, "node-3", "node-2", 200) < 140  # 5.6 standard deviations
    assert arriving(faulty, "node-3", "node-2", 200) == 200


@pytest.mark.usefixtures("trials")
@pytest.mark.parametrize(("kind", "options"), [("partition", {}), ("loss", {"percent": 100})])
def test_a_fault_of_dns_hits_the_names_of_one_node_and_not_its_services(faulty, kind, options):
    def fetches(pod, host):
        return faulty.exec(pod, "timeout", "1", "wget", "-qO-", f"http://{host}/name", check=False).returncode == 0

    address = faulty.get("service", "standing")["spec"]["clusterIP"]
    with faulty.fault(kind, cells.VICTIM, component="dns", **options):
        faulty.wait_for("all else works", lambda: fetches("one", address) and fetches("two", "standing"))
        assert not fetches("one", "standing")
    faulty.wait_for("names are resolved again", lambda: fetches("one", "standing"))


@pytest.mark.parametrize("options", [{}, {"program": "server"}], ids=["node", "program"])
def test_a_frozen_server_answers_only_after_it_is_thawed(faulty, options):
    with faulty.fault("freeze", "server", **options):
        assert faulty.kubectl("get", "--raw", "/livez", "--request-timeout=1s", check=False).returncode == 1
    assert faulty.kubectl("get", "--raw", "/livez").stdout == "ok"


@pytest.mark.parametrize("kind", ["disk-full", "io-error"])
def test_writes_are_refused_during_a_fault_of_the_disk(faulty, kind):
    with faulty.fault(kind, "server"):
        assert faulty.kubectl("create", "configmap", f"during-{kind}", "--request-timeout=2s", check=False).returncode == 1
        faulty.wait_for("the server is not ready", lambda: "[-]" in faulty.kubectl("get", "--raw", "/readyz?verbose", check=False).stderr)
        second = faulty.moorings("fault", "slow-disk", "server", check=False)
        assert second.returncode == 2 and "only one disk fault at a time" in second.stderr
    faulty.wait_for("a write is accepted", lambda: create(faulty, f"after-{kind}").returncode == 0)


def test_a_slow_disk_delays_a_write(faulty):
    with faulty.fault("slow-disk", "server", milliseconds=800):
        begun = time.monotonic()
        assert create(faulty, "slowly").returncode == 0
        assert time.monotonic() - begun >= 0.8


def test_a_shifted_clock_is_in_new_objects(faulty):
    def ahead(name):
        faulty.wait_for("a write is accepted", lambda: create(faulty, name).returncode == 0)
        return datetime.fromisoformat(faulty.get("configmap", name)["metadata"]["creationTimestamp"]).timestamp() - time.time()

    with faulty.fault("clock", "server", seconds=3600):
        assert 3500 < ahead("later") <= 3600
    assert -100 < ahead("now") <= 0


def test_without_memory_a_new_process_is_killed_and_heal_restores_the_limit(faulty):
    place = places.layout(faulty)
    groups = [hierarchy / place.cgroup / "node-3" / cgroups.SYSTEM for hierarchy in (cgroups.ROOT, cgroups.ROOT / "memory")]
    hungry = cgroups.joined(
        [group for group in groups if group.exists()], ["choom", "-n", "1000", "--", "python3", "-c", "b'x' * (300 << 20)"]
    )
    with faulty.fault("memory", "node-3", system=True):
        assert subprocess.run(hungry, check=False, timeout=60).returncode == -9
    assert subprocess.run(hungry, check=False, timeout=60).returncode == 0


def test_a_frozen_node_can_be_powered_off_and_heal_starts_it(faulty):
    faulty.moorings("fault", "freeze", "node-3")
    faulty.moorings("fault", "partition", "node-3")
    faulty.moorings("fault", "kill", "node-3")
    assert not node_processes.pid_of(places.layout(faulty), "node-3")
    faulty.moorings("fault", "heal")
    assert arriving(faulty, "node-3", "node-2") == 1
    faulty.kubectl("wait", "--for=condition=Ready", "node/node-3", "--timeout=60s")


@pytest.mark.parametrize(
    ("words", "code", "said"),
    [
        (("kill", "node-9"), 4, "has no node 'node-9'"),
        (("kill", "server", "--program", "agent"), 4, "node server has no agent; it has server"),
        (("partition", "node-1", "--peer", "node-1"), 2, "expected a node other than"),
        (("partition", "node-1", "--peer", "server", "--component", "dns"), 2, "give --component or --peer, not both"),
        (("flush", "server", "--component", "proxy"), 4, "node server has no proxy"),
        (("truncate", "node-1", "--program", "agent", "--file", "../../state.json"), 2, "expected a file below"),
    ],
)
def test_a_wrong_fault_is_refused_with_the_reason(faulty, words, code, said):
    done = faulty.moorings("fault", *words, check=False)
    assert done.returncode == code and said in done.stderr
