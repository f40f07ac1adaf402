"""containerd is killed after it has mounted a sandbox's network namespace, and before it has recorded that."""

import os
import signal
from pathlib import Path

import pytest

from moorings_core.kernel.mounts import mount_table
from moorings_labs.node.node_processes import first_process, program_of

from . import places
from .pods_support import pod, room

pytestmark = [pytest.mark.lab, pytest.mark.slow]
CLUSTER = "lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 1}]}"
NODE = "node-1"
SYNC_MILLISECONDS = 1500
"""How long the record takes to write, which is the time that the test has for the kill"""


def namespaces(layout):
    paths = (Path(mount.path) for mount in mount_table(str(first_process(layout, NODE))))
    return {path.name for path in paths if path.parent.name == "netns" and path.name.startswith("cni-")}


def test_the_forgotten_namespace_is_removed_and_those_of_pods_stay(make_lab):
    lab = make_lab(CLUSTER)
    layout = places.layout(lab)
    with room(lab) as pods:
        pods.apply(pod("early"))
        pods.ready("early")
        (early,) = namespaces(layout)
        containerd = program_of(layout, NODE, "containerd")
        with lab.fault("slow-disk", NODE, program="containerd", milliseconds=SYNC_MILLISECONDS):
            pods.apply(pod("late"))
            (forgotten,) = lab.wait_for("a new namespace", lambda: namespaces(layout) - {early}, 90)
            os.kill(containerd, signal.SIGKILL)
        pods.ready("late")
        lab.wait_for("the forgotten namespace is gone", lambda: forgotten not in namespaces(layout))
        assert early in namespaces(layout) and len(namespaces(layout)) == 2
        assert pods.status("early")["restartCount"] == 0
