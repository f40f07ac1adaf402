"""Life cycle of labs: `up`, interrupted `up`, `down`; idempotent and without leaks."""

import itertools
import json
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from moorings_labs import layout
from moorings_labs.cluster import Cluster, run
from moorings_labs.host import leak_check

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
MOORINGS = [sys.executable, "-m", "moorings_core.cli"]
SMALL = "lab: {profile: fast, nodes: [{name: server, roles: [server]}, {count: 1}]}\n"
counter = itertools.count()


@pytest.fixture
def small(tmp_path):
    """The name of a lab that is not there yet, the file to make it from; whatever a test leaves of it is taken down."""
    name = f"c{os.getpid()}-{next(counter)}"
    file = tmp_path / "cluster.yaml"
    file.write_text(SMALL)
    yield name, file
    if layout.load(name) is not None:
        run([*MOORINGS, "down", name])


def up(name: str, file: Path) -> None:
    """Make a lab."""
    run([*MOORINGS, "up", "-f", str(file), "--name", name], timeout=120)


def pids(name: str) -> dict[str, int]:
    """Return PID 1 of every node as the machine sees it."""
    return {node["name"]: node["pid"] for node in json.loads(Cluster(name).moorings("status", "-o", "json").stdout)["nodes"]}


def what_changed(name: str, before: set[leak_check.Resource]) -> list[str]:
    """Return what is on the machine now and was not before, or the other way round; other labs and tests may come, work and go.

    All that a lab makes below shared directories and hierarchies bears its id.
    """
    now, own = leak_check.read(), layout.Layout(name, 0).id
    left = leak_check.difference(before, now, {r.lab for r in before | now if r.lab} - {own})
    named = {f"{sign} {kind}" for sign in "+-" for kind in ("cgroup", "namespace", "mount")}
    of_tests = re.compile(r"/pytest-of-|moor-rt|/moorings/golden/")  # the last is kept for the next lab
    return [line for line in left if own in line or not (" ".join(line.split()[:2]) in named or of_tests.search(line))]


def started(name: str, file: Path) -> subprocess.Popen[str]:
    """Start `moorings up` and leave it running."""
    command = [*MOORINGS, "up", "-f", str(file), "--name", name]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def await_path(process: subprocess.Popen[str], path: Path) -> None:
    """Wait until the running `up` has made a path."""
    while not path.exists():
        assert process.poll() is None, process.communicate()
        time.sleep(0.001)


@pytest.mark.alone
def test_up_twice_changes_nothing_and_down_leaves_nothing(small):
    name, file = small
    before = leak_check.read()
    up(name, file)
    first, made = pids(name), leak_check.read()
    assert all(first.values())
    assert {r.kind for r in made - before} >= {"link", "address", "route", "namespace", "cgroup", "process", "file"}
    up(name, file)
    assert pids(name) == first
    run([*MOORINGS, "down", name])
    assert what_changed(name, before) == []
    assert run([*MOORINGS, "status", "--name", name], check=False).returncode == 4


def test_status_says_how_to_start_what_is_off(small):
    name, file = small
    up(name, file)
    lab = Cluster(name)
    assert lab.moorings("status").stderr == ""
    with lab.fault("kill", "node-1"):
        assert "is off" not in lab.moorings("status").stderr
    lab.moorings("node", "poweroff", "node-1")
    assert lab.moorings("status").stderr == f"node-1 is off: `moorings node start {name}/node-1` starts it\n"
    assert lab.moorings("status", "-o", "json").stderr == ""
    lab.moorings("node", "poweroff", "server")
    assert lab.moorings("status").stderr == f"the lab is off: `moorings up {name}` starts it\n"


def test_when_up_returns_the_scheduler_can_give_a_claim_to_every_node(small):
    name, file = small
    file.write_text("lab: {profile: fast, nodes: [{name: server, roles: [server]}, {count: 2}]}\n")
    up(name, file)
    capacities = json.loads(Cluster(name).kubectl("get", "csistoragecapacities", "-A", "-o", "json").stdout)["items"]
    assert sorted(node for each in capacities for node in each["nodeTopology"]["matchLabels"].values()) == ["node-1", "node-2"]


@pytest.mark.alone
def test_the_machine_s_own_namespace_gets_one_link_and_nothing_else(small):
    name, file = small
    before = leak_check.read()
    up(name, file)
    made = layout.find(name)
    came = [r for r in leak_check.read() - before if r.lab in ("", made.id)]
    assert [r.name for r in came if r.kind in ("link", "table")] == [made.access_link]
    assert {r.name for r in came if r.kind == "address" and ":" not in r.name} == {f"{made.address(254)}/24 dev {made.access_link}"}
    mounts = [r.name for r in came if r.kind == "mount" and not re.match(r"/tmp/|/run/netns/(?!moor-)", r.name)]  # those of other tests
    assert mounts
    assert all(name.startswith(f"/run/netns/{made.namespace('')}") for name in mounts)


def test_up_refuses_an_incompatible_cluster_file_for_an_existing_lab(small):
    name, file = small
    up(name, file)
    file.write_text(SMALL + "services: {dns: {domain: other.local}}\n")
    refused = run([*MOORINGS, "up", "-f", str(file), "--name", name], check=False)
    assert refused.returncode == 1
    assert "services" in refused.stderr
    assert f"moorings down {name}" in refused.stderr


@pytest.mark.alone
def test_interrupted_up_cleans_up(small):
    name, file = small
    before = leak_check.read()
    process = started(name, file)
    await_path(process, layout.root() / name / "nodes" / "node-1" / "pid")
    process.send_signal(signal.SIGINT)
    _, words = process.communicate(timeout=60)
    assert process.returncode == 130, words
    assert "undoing" in words
    assert what_changed(name, before) == []


@pytest.mark.parametrize("moment", ["state.json", "nodes/server/init.json", "nodes/node-1/pid"])
@pytest.mark.alone
def test_killed_anywhere_the_next_up_finishes_and_down_still_leaves_nothing(small, moment):
    name, file = small
    before = leak_check.read()
    process = started(name, file)
    await_path(process, layout.root() / name / moment)
    process.kill()
    process.communicate(timeout=60)
    assert f"the lab is incomplete: `moorings up {name}` finishes it" in Cluster(name).moorings("status").stderr
    up(name, file)
    rows = json.loads(Cluster(name).moorings("status", "-o", "json").stdout)["nodes"]
    assert {row["name"]: row["ready"] for row in rows} == {"server": "-", "node-1": "yes"}
    run([*MOORINGS, "down", name])
    assert what_changed(name, before) == []


@pytest.mark.alone
def test_a_node_whose_start_was_not_noted_any_more_ends_with_its_lab(small):
    """An `up` may be killed between the start of a node and the note of its process."""
    name, file = small
    before = leak_check.read()
    up(name, file)
    lab = layout.find(name)
    (lab.node_root("node-1") / "pid").unlink()
    up(name, file)
    assert len(leak_check.processes_of(lab.id, "node-1/init.json")) == 2, "PID 1 and its holder, once"
    (lab.node_root("node-1") / "pid").unlink()
    run([*MOORINGS, "down", name])
    assert what_changed(name, before) == []


@pytest.mark.alone
def test_a_lab_half_made_can_be_taken_down(small):
    name, file = small
    before = leak_check.read()
    process = started(name, file)
    await_path(process, layout.root() / name / "nodes" / "server" / "init.json")
    process.kill()
    process.communicate(timeout=60)
    run([*MOORINGS, "down", name])
    assert what_changed(name, before) == []


def test_up_continues_after_the_server_was_killed(small):
    name, file = small
    process = started(name, file)
    await_path(process, layout.root() / name / "nodes" / "server" / "server" / "store")
    (killed,) = leak_check.processes_of(layout.find(name).id, "moorings_core.cli server")
    os.kill(killed, signal.SIGKILL)
    _, words = process.communicate(timeout=120)
    assert process.returncode == 0, words
    assert Cluster(name).kubectl("get", "nodes", "-o", "name").stdout == "node/node-1\n"


def test_two_labs_at_once_do_not_meet(small, tmp_path):
    name, file = small
    other = f"{name}-b"
    processes = [started(name, file), started(other, file)]
    words = [process.communicate(timeout=180)[1] for process in processes]
    try:
        assert [process.returncode for process in processes] == [0, 0], words
        assert layout.find(name).number != layout.find(other).number
        assert not set(pids(name).values()) & set(pids(other).values())
    finally:
        run([*MOORINGS, "down", other])
    assert Cluster(name).kubectl("get", "nodes", "-o", "name").stdout == "node/node-1\n"


def test_verify_lists_resources_leaked_by_a_deleted_lab():
    number = f"{os.getpid():04x}"[-4:]
    namespace = f"moor-{number}-left"
    run(["ip", "netns", "add", namespace])
    try:
        found = run([*MOORINGS, "verify", "-o", "json"], check=False)
        assert found.returncode == 1
        assert {"kind": "namespace", "lab": number, "name": namespace} in json.loads(found.stdout)["leftovers"]
    finally:
        run(["ip", "netns", "delete", namespace])
    assert namespace not in run([*MOORINGS, "verify"], check=False).stdout
