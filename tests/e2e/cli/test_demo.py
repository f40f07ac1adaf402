"""What `make demo` runs after set-up, on a lab of its own: twice, and with Ctrl-C."""

import os
import sys

import pytest

from moorings_labs import layout
from moorings_labs.cluster import Cluster, run
from moorings_labs.pytest_plugin import Watchdog

from .interrupted_demo import interrupted_demo

pytestmark = [pytest.mark.lab, pytest.mark.timeout(360)]


@pytest.fixture
def lab():
    name = f"d{os.getpid()}"
    watchdog = Watchdog(name)
    yield Cluster(name)
    run([sys.executable, "-m", "moorings_core.cli", "down", name], check=False)
    watchdog.dismiss()


def assert_demo_passes(name):
    done = run([sys.executable, "-m", "moorings_core.cli", "demo"], env={"MOORINGS_LAB_NAME": name}, timeout=120)
    assert done.stdout == ""
    assert "requests, none failed" in done.stderr
    assert done.stderr.count("the volume holds") == 2
    assert done.stderr.endswith(f"and when you are done:\n  moorings down {name}\n")


def test_the_demo_shows_what_it_says_and_can_be_run_again_after_a_node_was_lost(lab):
    assert_demo_passes(lab.name)
    writers_node = lab.get("pod", "writer")["spec"]["nodeName"]
    lost = "node-1" if writers_node != "node-1" else "node-2"
    lab.moorings("node", "poweroff", lost)

    def is_replaced():
        pods = lab.get("pods", "-l", "app=hello")["items"]
        nodes = [pod["spec"].get("nodeName", lost) for pod in pods if "deletionTimestamp" not in pod["metadata"]]
        return len(nodes) == 3 and lost not in nodes

    lab.wait_for("three pods on the other nodes", is_replaced, timeout=90)
    assert_demo_passes(lab.name)


def test_after_ctrl_c_the_demo_says_that_its_lab_stays(lab):
    said = interrupted_demo("--name", lab.name, after="pods run on all three nodes")
    assert f"`moorings down {lab.name}` deletes it" in said
    assert lab.moorings("status", "-o", "name").stdout.count("node-") == 3


def test_ctrl_c_while_the_lab_is_created_removes_it(lab):
    said = interrupted_demo("--name", lab.name, after="certificates and images")
    assert "undoing the incomplete `up`" in said
    assert "keeps running" not in said
    assert layout.load(lab.name) is None
