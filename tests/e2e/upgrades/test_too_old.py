"""A running lab of release 0.4.0 is refused before anything changes, and starts with today's code once it is powered off."""

import sys
from pathlib import Path

import pytest

from moorings_core.base.release import VERSION
from moorings_labs.lab import find_lab
from moorings_labs.node import node_processes
from tests.upgrades import release
from tests.upgrades.linked_lab import lab_of_release, pid_of, runs_from

pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(400),
    pytest.mark.skipif(not release.is_in_history(), reason="needs the repository's history"),
]
TOO_OLD = "f66192ca"
NODES = ("server", "node-1")
LAB = "storage: [{name: local, backend: hostpath}]\nlab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}\n"
REFUSAL = "a release older than 0.5.0 runs on "


def state_of(lab):
    root = find_lab(lab.name).layout.root
    return {
        "processes": {node: pid_of(lab, node) for node in NODES},
        "files": {path.name: path.read_bytes() if path.is_file() else None for path in root.iterdir()},
        "stored file": lab.get("configmap", "moorings", "-n", "kube-system")["data"],
        "swaps": lab.kubectl("get", "backendswaps", "-o", "name").stdout,
    }


def test_it_is_refused_while_it_runs_and_starts_once_it_is_off(tmp_path):
    changed = tmp_path / "changed.yaml"
    changed.write_text(LAB + "kubelet: {containerLogMaxFiles: 7}")
    changes = [
        ("up", "--no-merge"),
        ("apply", "-f", str(changed)),
        ("swap", "network", "routed"),
        ("node", "add"),
        ("node", "remove", "node-1"),
        ("fault", "freeze", "node-1"),
    ]
    with lab_of_release(tmp_path, LAB, commit=TOO_OLD) as lab:
        lab.kubectl("create", "configmap", "kept", "--from-literal=key=value")
        before = state_of(lab)
        for words in (*changes, ("upgrade", "plan"), ("cluster", "status")):
            done = lab.moorings(*words, check=False)
            assert (done.returncode, REFUSAL in done.stdout + done.stderr) == (1, True), (words, done)
        assert state_of(lab) == before

        lab.moorings("node", "poweroff", "node-1")
        assert REFUSAL + "server" in lab.moorings("node", "start", "node-1", check=False).stderr
        lab.moorings("node", "poweroff", "server")
        lab.moorings("up", "--no-merge", timeout=200)
        assert all(runs_from(lab, node, Path(sys.prefix)) for node in NODES)
        assert lab.get("configmap", "kept")["data"] == {"key": "value"}
        assert f"none: all run {VERSION}" in lab.moorings("upgrade", "plan").stdout


def test_old_agents_are_not_restarted_beside_a_server_that_was_off(tmp_path):
    with lab_of_release(tmp_path, LAB, commit=TOO_OLD) as lab:
        agent = pid_of(lab, "node-1")
        lab.moorings("node", "poweroff", "server")
        refused = lab.moorings("fault", "freeze", "node-1", check=False)
        assert (refused.returncode, "is off" in refused.stderr) == (1, True), refused
        assert REFUSAL + "node-1" in lab.moorings("up", "--no-merge", timeout=200, check=False).stderr
        assert pid_of(lab, "node-1") == agent


def test_a_fault_is_healed_while_no_server_can_name_the_releases(tmp_path):
    nodes = "[{name: server, roles: [server]}, {name: node-1}, {name: node-2}]"
    with lab_of_release(tmp_path, f"storage: [{{name: local, backend: hostpath}}]\nlab: {{nodes: {nodes}}}\n") as lab:
        lab.moorings("fault", "kill", "node-1")
        lab.moorings("fault", "freeze", "server")
        assert "other code than this runs on node-2" in lab.moorings("fault", "freeze", "node-2", check=False).stderr
        lab.moorings("fault", "heal", timeout=200)
        assert node_processes.pid_of(find_lab(lab.name).layout, "node-1")
