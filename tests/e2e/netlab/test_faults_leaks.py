"""Nothing leaks after random sequences of create, fault, kill and delete, in which the commands themselves are killed, too.

    MOORINGS_LEAK_SEQUENCES=100 pytest tests/e2e/netlab/test_faults_leaks.py

MOORINGS_LEAK_SEED is the first seed. A seed fixes the lab, the commands and when they are killed; not how far they have come by then.
"""

import os
import random
import signal
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path

import pytest
import yaml

from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.faults import records
from moorings_labs.host import leak_check
from moorings_labs.lab import find_lab
from moorings_labs.node import node_processes
from moorings_labs.pytest_plugin import MOORINGS

from .fault_probes import arrivals

FIRST_SEED = int(os.environ.get("MOORINGS_LEAK_SEED", "0"))
SEQUENCES = int(os.environ.get("MOORINGS_LEAK_SEQUENCES", "4"))
MARK = "LEAK_TEST_LAB"
"""In the environment of every process that the commands start, whatever its name and cgroup"""
OF_LINKS = ("partition", "loss --percent 2.5", "link-down", "delay --delay 5ms", "rate --rate 5Mbit", "mtu --mtu 1400")
OF_NODE = ("kill", "freeze", "memory", "clock", "kill --program containerd", "disk-full", "slow-disk", "io-error")
POD = """
apiVersion: v1
kind: Pod
metadata: {name: web}
spec: {containers: [{name: web, image: "moorings.dev/busybox:1", command: [sleep, 1d]}]}
"""

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]


class Sequence:
    def __init__(self, seed, directory):
        self.random = random.Random(seed)
        self.lab = Cluster(f"leak-{os.getpid()}-{seed}")
        self.layout = layout.Layout(self.lab.name, 0)
        self.file = directory / "cluster.yaml"
        self.targets = ["one", "client", "one:switch"]
        self.node_faults = list(OF_NODE)

    def happens(self, chance):
        return self.random.random() < chance

    def write_cluster_file(self):
        node = {"name": "one", "roles": ["server", "node"], **({"disk": "1Gi"} if self.happens(0.5) else {})}
        self.node_faults += ["power-cut"] * ("disk" in node)
        host = {"name": "client", **({"link": {"delay": "2ms"}} if self.happens(0.4) else {})}
        section = {"profile": "default", "nodes": [node], "hosts": [host]}
        if self.happens(0.5):
            section["racks"] = {"count": 1, "spines": 1, "nodes": 0, "routing": self.random.choice(["bgp", "static"])}
            host["switches"] = ["rack-1"]
            self.targets += ["rack-1", "spine-1"]
        print(section)
        self.file.write_text(yaml.safe_dump({"lab": section}))

    def run(self, words, *, codes=(0,), kill_when=None, within=0.0):
        """Run a command. It is killed at a random time after a condition holds, since most of its life is Python's start."""
        delay = self.random.uniform(0, within)
        kill = self.random.choice([os.kill, os.killpg])
        command = [*MOORINGS, *words.split(), "--name", self.lab.name]
        with tempfile.TemporaryFile("w+") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True, env={**os.environ, MARK: self.lab.name})
            if kill_when:
                while process.poll() is None and not kill_when():
                    time.sleep(0.002)
                try:
                    process.wait(delay)
                except subprocess.TimeoutExpired:
                    kill(process.pid, signal.SIGKILL)
            print(f"{words}: {process.wait()}")
            log.seek(0)
            output = log.read()
        assert process.returncode in (*codes, *[-signal.SIGKILL] * bool(kill_when)) and "Traceback" not in output, output

    def create(self):
        """Return whether the lab is complete."""
        up = f"up -f {self.file} --no-merge --wait 120"
        if self.happens(0.4):
            self.run(up, kill_when=(self.layout.root / "state.json").exists, within=self.random.choice([0.3, 1.5]))
            if self.happens(0.5):
                return False
        self.run(up)
        if self.happens(0.3):
            self.lab.apply(POD)
            self.lab.wait_ready("web")
            self.targets.append("pod/web")
        return True

    def disturb(self):
        lab = find_lab(self.lab.name)
        kinds = self.random.sample(OF_LINKS, self.random.randint(1, 2))
        targets = [self.random.choice([name for name in self.targets if kind != "link-down" or "/" not in name]) for kind in kinds]
        for kind, target in (*zip(kinds, targets, strict=True), (self.random.choice(self.node_faults), "one")):
            record = self.layout.root / "faults/active" / f"{records.next_id(lab)}.json"
            duration = "--duration 300ms" if self.happens(0.25) else ""
            self.run(f"fault {kind} {target} {duration}", kill_when=record.exists if self.happens(0.35) else None, within=0.06)
        if self.happens(0.2):
            node_processes.send(node_processes.pid_of(lab.layout, layout.FAULT_KEEPER))
        if self.happens(0.25):
            self.run("fault heal", kill_when=lambda: any(fault.phase == "healing" for fault in records.active(lab)), within=0.1)
        if self.happens(0.25):
            self.run("fault heal --wait 120")
            assert not records.active(lab)
            self.lab.wait_for("full packets pass again", lambda: arrivals(self.lab, "client", "one", size=1472))

    def delete(self):
        if self.happens(0.4):
            self.run("down", kill_when=(layout.root() / f".{self.lab.name}.lock").exists, within=0.3)
        self.run("down", codes=(0, 4))

    def leaks(self):
        leaks = [f"{resource.kind} {resource.name}" for resource in leak_check.read() if resource.lab == self.layout.id]
        for process in Path("/proc").glob("[0-9]*"):
            if f"{MARK}={self.lab.name}".encode() in node_processes.environment(int(process.name)):
                with suppress(OSError):
                    leaks.append(f"process {process.name} {(process / 'cmdline').read_text()}")
        return leaks + [str(path) for path in (self.layout.root, layout.root() / f".{self.lab.name}.lock") if path.exists()]


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + SEQUENCES))
def test_nothing_leaks(seed, tmp_path):
    sequence = Sequence(seed, tmp_path)
    sequence.write_cluster_file()
    try:
        if sequence.create():
            sequence.disturb()
        assert sequence.leaks(), "the check does not see the lab"
    finally:
        sequence.delete()
    assert sequence.leaks() == []


def test_down_finishes_one_that_was_killed_at_its_last_step(tmp_path):
    (tmp_path / "gone").mkdir()
    (tmp_path / ".gone.lock").touch()
    assert subprocess.run([*MOORINGS, "down", "gone"], env={**os.environ, layout.ROOT: str(tmp_path)}, check=False).returncode == 4
    assert not list(tmp_path.iterdir())
