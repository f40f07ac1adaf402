"""The command and the marker, as a user's CI runs them."""

import json
import os
import signal
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from moorings_core.base import patience
from moorings_core.base.polling import poll
from moorings_core.kernel import proc_files
from moorings_labs import layout
from moorings_labs.cluster import run
from moorings_labs.host import leak_check
from moorings_labs.node import node_processes
from moorings_labs.temporary import MOORINGS

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(900)]
CLUSTER = """
storage: [{name: local, backend: hostpath, default: true}]
lab: {profile: default, nodes: [{name: one, roles: [server, node]}], manifests: [app.yaml]}
"""
APP = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: notes}
spec:
  selector: {matchLabels: {app: notes}}
  template:
    metadata: {labels: {app: notes}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: main, image: "moorings.dev/busybox:1", command: [sleep, 1d], volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, VOLUME}]
"""
CHECKS = """
import os
import socket

from moorings_labs.explore import eventually, workload

notes = []
os.system("echo nor does this")

@workload
def resolve_a_name(lab):
    with lab.inside("app=notes"):
        socket.gethostbyname("kubernetes")

@workload(every=0.5)
def take_a_note(lab):
    note = f"/data/{len(notes)}"
    lab.exec("app=notes", "touch", note, timeout=5)
    notes.append(note)
    print("this does not get into the JSON")

@eventually(within=0)
def every_note_is_there(lab):
    return lab.exec("app=notes", "ls", *notes, check=False)
"""
PYTEST = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "no:asyncio", "-W", "error"]


@pytest.fixture
def project(tmp_path, monkeypatch):
    (tmp_path / "cluster.yaml").write_text(CLUSTER)
    (tmp_path / "app.yaml").write_text(APP.replace("VOLUME", "emptyDir: {}"))
    (tmp_path / "checks.py").write_text(CHECKS)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def explore(options):
    return [*MOORINGS, "explore", "-f", "cluster.yaml", "--check", "checks.py", *options.split()]


@pytest.mark.alone
def test_a_finding_becomes_a_test_that_passes_once_the_application_is_fixed(project):
    options = "--only delete-pod,delay --target deploy/notes --seed 5 --repeat 1 --junit out/junit.xml -o json"
    done = run(explore(options), check=False, timeout=600)
    assert done.returncode == 1, done.stderr
    finding = json.loads(done.stdout)["finding"]
    assert finding["promise"] == "every note is there"
    assert finding["lengths"][0] > 1
    assert [[step["kind"] for step in steps] for steps in finding["rounds"]] == [["delete-pod"]]
    assert (finding["recurrences"], finding["repeats"]) == (1, 1)
    assert "delete-pod deploy/notes" in (project / finding["timeline"]).read_text()
    assert "every note is there" in ElementTree.parse("out/junit.xml").find(".//failure").get("message")

    failed = run([*PYTEST, finding["test"]], check=False, timeout=200)
    assert '"every note is there" failed' in failed.stdout
    (project / "app.yaml").write_text(APP.replace("VOLUME", "hostPath: {path: /var/notes}"))
    assert "1 passed" in run([*PYTEST, finding["test"]], timeout=200).stdout


@pytest.mark.alone
def test_the_marker(project):
    (project / "pytest.ini").write_text("[pytest]\nlab_file = cluster.yaml")
    (project / "test_notes.py").write_text(
        """
import pytest

@pytest.mark.lab_explore(check="checks.py", rounds=1, only="delay", target="deploy/notes")
def test_delays(): ...

@pytest.mark.lab_explore(check="checks.py", duration=0, only="delete-pod", target="deploy/notes", seed=3, repeat=0)
def test_deletions(): ...

@pytest.mark.lab_explore(minutes=3)
def test_mistake(): ...
"""
    )
    output = run(PYTEST, check=False, timeout=400).stdout
    assert "2 failed, 1 passed" in output
    assert "1. delete-pod deploy/notes" in output
    assert "unexpected keyword argument 'minutes'" in output
    assert (project / "test_explore_3.py").exists()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_an_ended_search_leaves_nothing(project, number):
    mark = f"EXPLORE_TEST={os.getpid()}"
    environment = {**os.environ, "EXPLORE_TEST": str(os.getpid())}
    command = explore("--only freeze-agent,swap-network --target one --target routed --seed 5 --junit junit.xml")
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=environment, start_new_session=True) as process:
        try:
            assert any("run 1:" in line for line in process.stderr)
            (name,) = (state.name for state in layout.all_labs() if state.name.startswith(f"t{process.pid}-"))
            place = layout.find(name)
            assert poll(lambda: list(place.root.glob("faults/active/*.json")), patience.Deadline(60), 0.05)
        finally:
            (os.killpg if number == signal.SIGINT else os.kill)(process.pid, number)
        errors = patience.communicate(process, 200)[1]
    assert "Traceback" not in errors, errors

    def leftovers():
        pids = [int(entry) for entry in os.listdir("/proc") if entry.isdecimal()]
        processes = [proc_files.command_line(pid) for pid in pids if mark.encode() in node_processes.environment(pid)]
        return processes + [resource for resource in leak_check.read() if resource.lab == place.id]

    if number != signal.SIGKILL:
        assert process.returncode == 130
        assert not place.root.exists()
        assert ElementTree.parse("junit.xml").find(".//error").get("message") == "interrupted"
    assert poll(lambda: not leftovers(), patience.Deadline(90), 0.5), leftovers()
