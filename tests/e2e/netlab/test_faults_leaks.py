"""Nothing leaks when the commands that create, break, heal and delete a lab are killed. `moorings explore` draws the faults."""

import os
import signal
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import poll
from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.faults import records
from moorings_labs.host import leak_check
from moorings_labs.lab import find_lab
from moorings_labs.node import node_processes
from moorings_labs.pytest_plugin import MOORINGS

from .fault_probes import arrivals

MARK = "LEAK_TEST_LAB"
"""In the environment of every process that the commands start, whatever its name and cgroup"""
CLUSTER = """
lab:
  profile: default
  racks: {count: 1, spines: 1, nodes: 0, routing: bgp}
  nodes: [{name: one, roles: [server, node], disk: 1Gi}]
  hosts: [{name: client, switches: [rack-1], link: {delay: 2ms}}]
"""
FAULTS = ("partition rack-1", "link-down spine-1", "rate client --rate 5Mbit", "mtu one:switch --mtu 1400", "slow-disk one", "freeze one")

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]


class Commands:
    def __init__(self, directory):
        self.lab = Cluster(f"leak-{os.getpid()}")
        self.layout = layout.Layout(self.lab.name, 0)
        (directory / "cluster.yaml").write_text(CLUSTER)
        self.up = f"up -f {directory}/cluster.yaml --no-merge --wait 120"

    def run(self, words, *, codes=(0,), kill_when=None, kill=os.killpg):
        """Run a command, and kill it once a condition holds, unless it has ended by then."""
        command = [*MOORINGS, *words.split(), "--name", self.lab.name]
        with tempfile.TemporaryFile("w+") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True, env={**os.environ, MARK: self.lab.name})
            if kill_when:
                poll(lambda: process.poll() is not None or kill_when(), Deadline(120), 0.002)
                if process.poll() is None:
                    kill(process.pid, signal.SIGKILL)
                codes = (*codes, -signal.SIGKILL)
            process.wait()
            log.seek(0)
            output = log.read()
        assert process.returncode in codes and "Traceback" not in output, output

    def leaks(self):
        leaks = [f"{resource.kind} {resource.name}" for resource in leak_check.read() if resource.lab == self.layout.id]
        for process in Path("/proc").glob("[0-9]*"):
            if f"{MARK}={self.lab.name}".encode() in node_processes.environment(int(process.name)):
                with suppress(OSError):
                    leaks.append(f"process {process.name} {(process / 'cmdline').read_text()}")
        return leaks + [str(path) for path in (self.layout.root, layout.root() / f".{self.lab.name}.lock") if path.exists()]


@pytest.fixture
def commands(tmp_path):
    commands = Commands(tmp_path)
    yield commands
    commands.run("down", codes=(0, 4))


@pytest.mark.parametrize("kill", [os.kill, os.killpg])
@pytest.mark.parametrize("file", ["state.json", "disks/one/disk.img", "nodes/one/logs/server.log"])
def test_down_removes_what_a_killed_up_has_made(commands, file, kill):
    commands.run(commands.up, kill_when=(commands.layout.root / file).exists, kill=kill)
    assert commands.leaks(), "the check does not see the lab"
    commands.run("down")
    assert commands.leaks() == []


def test_every_killed_command_is_finished_by_the_next(commands):
    commands.run(commands.up, kill_when=(commands.layout.root / "nodes/one/logs/server.log").exists)
    commands.run(commands.up)
    lab = find_lab(commands.lab.name)
    for fault in FAULTS:
        record = commands.layout.root / "faults/active" / f"{records.next_id(lab)}.json"
        commands.run(f"fault {fault}", kill_when=record.exists)
        commands.run(f"fault {fault}")
    node_processes.send(node_processes.pid_of(lab.layout, layout.FAULT_KEEPER))
    commands.run("fault heal", kill_when=lambda: any(fault.phase == "healing" for fault in records.active(lab)))
    commands.run("fault heal --wait 120")
    assert not records.active(lab)
    commands.lab.wait_for("full packets pass again", lambda: arrivals(commands.lab, "client", "one", size=1472))

    for fault in FAULTS:
        commands.run(f"fault {fault}")
    commands.run("down", kill_when=lambda: not node_processes.pid_of(lab.layout, "one"))
    commands.run("down", codes=(0, 4))
    assert commands.leaks() == []


def test_down_finishes_one_that_was_killed_at_its_last_step(tmp_path):
    (tmp_path / "gone").mkdir()
    (tmp_path / ".gone.lock").touch()
    assert subprocess.run([*MOORINGS, "down", "gone"], env={**os.environ, layout.ROOT: str(tmp_path)}, check=False).returncode == 4
    assert not list(tmp_path.iterdir())
