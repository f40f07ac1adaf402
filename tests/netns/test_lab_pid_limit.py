"""A lab leaves some of the machine's PIDs to other programs."""

import os
import subprocess
import sys

import pytest

from moorings_core.kubernetes.kubelet.eviction import signals
from moorings_labs.host import cgroups
from moorings_labs.layout import Layout

pytestmark = pytest.mark.netns
THREADS = """
import contextlib, sys, threading
with contextlib.suppress(RuntimeError):
    for _ in range(30):
        threading.Thread(target=threading.Event().wait, daemon=True).start()
print(threading.active_count(), flush=True)
sys.stdin.read()
"""


@pytest.fixture
def lab(monkeypatch):
    monkeypatch.setattr(cgroups, "pid_limit", lambda: 20)
    name = Layout(f"pids{os.getpid()}", 0).cgroup
    yield name
    for node in ("node-1", "node-2"):
        cgroups.remove(name, node)


def test_the_nodes_share_nine_tenths_of_the_pids_and_each_sees_what_is_left(lab):
    command = cgroups.joined(cgroups.make(lab, "node-1"), [sys.executable, "-c", THREADS])
    cgroups.make(lab, "node-2")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert int(process.stdout.readline()) == 18
        assert signals._pids(f"/{lab}/node-2") == {"pid.available": (0, 18)}
