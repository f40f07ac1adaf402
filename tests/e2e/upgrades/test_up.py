"""`moorings up` restarts exactly those processes of a running lab that have other code than is installed, and keeps the pods."""

import os
import re
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from moorings_core.base.release import VERSION
from moorings_labs import cloud_process, platform_record
from moorings_labs.access.port_publishing import FORWARDER
from moorings_labs.cluster import run
from moorings_labs.lab import find_lab
from moorings_labs.layout import FAULT_KEEPER
from moorings_labs.links.shaper import Shaper
from moorings_labs.node import node_processes
from tests.e2e.lab.pods_support import Room, container, pod
from tests.interface.releases import LAST
from tests.upgrades import release
from tests.upgrades.linked_lab import lab_of_release, pid_of, point_at, restart, runs_from

pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(400),
    pytest.mark.skipif(not release.is_in_history(), reason="needs the repository's history"),
]
NEW = Path(sys.prefix)
GUIDE = Path(__file__).parents[3] / "docs/guides/upgrading.md"
NODES = ("server", "node-1")
LAB = "storage: []\nlab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}\n"
"""With the profile fast, which evicts the pods of a node that is silent for six seconds"""


def up(lab):
    return lab.moorings("up", "--no-merge", timeout=200).stderr


def failed_up(lab):
    done = lab.moorings("up", "--no-merge", timeout=200, check=False)
    assert done.returncode == 1, done.stderr
    return done.stderr


def pids(lab):
    return {node: pid_of(lab, node) for node in NODES}


def plan(lab):
    return run([*release.command(NEW), "upgrade", "plan", "--kubeconfig", str(lab.kubeconfig)]).stdout


def backup_as_in_the_guide(lab):
    blocks = re.findall(r"```sh\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    (script,) = (block for block in blocks if "-- moorings backup" in block)
    run(["sh", "-ec", script.replace("LAB", lab.name)], env={"PATH": f"{NEW / 'bin'}:{os.environ['PATH']}"})
    return find_lab(lab.name).layout.root / "nodes/server/backup"


def test_a_lab_of_another_installation_is_upgraded_once(tmp_path):
    with lab_of_release(tmp_path, LAB) as lab:
        pods = Room(lab, "default")
        pods.apply(pod("kept", container(script="sleep 9999"), terminationGracePeriodSeconds=0))
        pods.ready("kept")
        running = pods.status("kept")["containerID"]
        before = plan(lab)
        assert f"{LAST.version}, upgrade to {VERSION}: node-1" in before
        assert before.count(f"{LAST.version}, upgrade to") == len(NODES)
        assert '"Upgrading a lab"' in before
        assert "sqlite opens with this release" in before
        run([*release.command(NEW), "restore", str(backup_as_in_the_guide(lab)), "--data", str(tmp_path / "restored"), "--dry-run"])

        said = up(lab)
        assert said.index("server: restarting") < said.index("node-1: restarting")
        assert all(runs_from(lab, node, NEW) for node in NODES)
        assert f"none: all run {VERSION}" in plan(lab)

        upgraded = pids(lab)
        assert "restarting" not in up(lab)
        assert pids(lab) == upgraded
        assert pods.status("kept")["containerID"] == running
        assert "deletionTimestamp" not in pods.get("kept")["metadata"]


def test_a_nodes_lease_is_renewed_while_its_agent_is_away(tmp_path):
    with lab_of_release(tmp_path, LAB) as lab:
        restart(lab, tmp_path, "server", NEW)
        agent = pid_of(lab, "node-1")
        with ThreadPoolExecutor(1) as thread:
            upgrade = thread.submit(up, lab)
            os.kill(agent, signal.SIGSTOP)
            try:
                lab.wait_for("the agent is told to end", lambda: is_pending(agent, signal.SIGTERM), 100)
                for _ in range(3):
                    last = renewed(lab)
                    lab.wait_for("a renewal", lambda last=last: renewed(lab) != last)
            finally:
                os.kill(agent, signal.SIGCONT)
        assert "node-1: restarting" in upgrade.result()


def test_an_interrupted_up_renews_the_lease_until_the_agent_is_back(tmp_path):
    with lab_of_release(tmp_path, LAB) as lab:
        restart(lab, tmp_path, "server", NEW)
        agent = pid_of(lab, "node-1")
        with subprocess.Popen([*release.command(NEW), "up", "--no-merge", lab.name], stderr=subprocess.PIPE, text=True) as upgrade:
            os.kill(agent, signal.SIGSTOP)
            try:
                lab.wait_for("the agent is told to end", lambda: is_pending(agent, signal.SIGTERM), 100)
                upgrade.terminate()
                for _ in range(3):
                    last = renewed(lab)
                    lab.wait_for("a renewal", lambda last=last: renewed(lab) != last)
            finally:
                os.kill(agent, signal.SIGCONT)
            assert "waiting for the agent of node-1" in upgrade.communicate()[1]
        assert upgrade.returncode == 130
        assert runs_from(lab, "node-1", NEW)


def is_pending(pid, number):
    """Source: proc_pid_status(5)."""
    mask = Path(f"/proc/{pid}/status").read_text().partition("ShdPnd:")[2].split()[0]
    return int(mask, 16) & (1 << (number - 1))


def renewed(lab):
    return lab.get("lease", "node-1", "-n", "kube-node-lease")["spec"]["renewTime"]


def test_a_lab_of_this_code_is_left_alone(make_lab):
    lab = make_lab(LAB)
    before = pids(lab)
    assert "restarting" not in up(lab)
    assert pids(lab) == before


def test_a_lab_like_a_cloud_gets_a_new_cloud_with_the_same_state(tmp_path):
    with lab_of_release(tmp_path, LAB, "--like", "gce") as lab:
        layout = find_lab(lab.name).layout
        cloud, instances = node_processes.pid_of(layout, platform_record.DAEMON), cloud_process.ask(layout)["instances"]
        machine = node_processes.first_process(layout, "node-1")
        up(lab)
        assert node_processes.pid_of(layout, platform_record.DAEMON) not in (0, cloud)
        assert cloud_process.ask(layout)["instances"] == instances
        assert node_processes.first_process(layout, "node-1") == machine
        assert all(runs_from(lab, node, NEW) for node in NODES)


def test_after_an_upgrade_in_place_only_what_is_behind_restarts(tmp_path):
    with lab_of_release(tmp_path, LAB) as lab:
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        old = release.command(tmp_path / "environment")
        run([*old, "up", "--no-merge", "--name", lab.name, "-p", f"{port}:30080"], timeout=200)
        unlinked = release.command(release.install())  # the keeper may still be importing when the link moves
        run([*unlinked, "fault", "delay", "node-1", "--name", lab.name], timeout=60)
        restart(lab, tmp_path, "server", NEW)
        before, daemons = pids(lab), daemon_pids(lab)
        assert all(daemons.values())

        up(lab)
        assert pid_of(lab, "server") == before["server"]
        assert runs_from(lab, "node-1", NEW)
        renewed = daemon_pids(lab)
        assert [name for name in daemons if renewed.get(name, 0) in (0, daemons[name])] == []
        socket.create_connection(("127.0.0.1", port), timeout=30).close()

        up(lab)
        assert daemon_pids(lab) == renewed


def daemon_pids(lab):
    layout = find_lab(lab.name).layout
    found = {name: node_processes.pid_of(layout, name) for name in (FORWARDER, FAULT_KEEPER)}
    if relay := Shaper(layout.run).relay_pid():  # only on a kernel without netem
        found["relay"] = relay
    return found


@pytest.mark.parametrize(("store", "reason"), [("memory", "loses all objects"), ("sqlite", "is missing")])
def test_a_server_that_would_not_come_back_whole_keeps_running(tmp_path, store, reason):
    with lab_of_release(tmp_path, LAB + f"server: {{store: {{backend: {store}}}}}") as lab:
        if store == "sqlite":
            point_at(tmp_path, tmp_path / "deleted")
        before = pids(lab)
        said = failed_up(lab)
        assert "other code keeps running on server, node-1" in said
        assert reason in said
        assert (f"`moorings down {lab.name}`" if store == "memory" else f"then `moorings up {lab.name}`") in said
        assert pids(lab) == before
        assert ("all objects are lost" in plan(lab)) == (store == "memory")
