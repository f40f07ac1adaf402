"""A node ends although its OCI runtime has left a container frozen."""

import os
import subprocess

import pytest

from moorings_labs.host import cgroups
from moorings_labs.layout import Layout
from moorings_labs.node import node_processes
from moorings_testing import until

pytestmark = pytest.mark.netns


async def test_a_frozen_container_ends_with_its_node():
    layout = Layout(f"frozen{os.getpid()}", 0)
    groups = cgroups.make(layout.cgroup, "node-1", 0, 0, first=False)
    with subprocess.Popen(cgroups.joined(groups, ["sh", "-c", "echo; exec sleep 60"]), stdout=subprocess.PIPE) as container:
        try:
            container.stdout.readline()
            cgroups.freeze(layout.cgroup, f"node-1/{cgroups.SYSTEM}")
            await until(lambda: cgroups.is_frozen(layout.cgroup, f"node-1/{cgroups.SYSTEM}"), "the container is frozen")
            await node_processes.power_off(layout, "node-1")
            assert container.poll() is not None
        finally:
            cgroups.thaw(layout.cgroup, f"node-1/{cgroups.SYSTEM}")
            container.kill()
