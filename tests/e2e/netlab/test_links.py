"""The properties of a lab's links through a power cycle, a dead relay and `down`."""

import os
import re
import signal

import pytest

from moorings_labs.host import leak_check
from moorings_labs.lab import find_lab
from moorings_labs.links import netem, relay_client

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
CLUSTER = """
lab:
  profile: default
  nodes: [{name: server, roles: [server]}]
  hosts: [{name: far, link: {mtu: 1400, delay: 20ms}}]
"""


def assert_shaped(lab):
    output = lab.node("far", "ping", "-c5", "-i0.1", find_lab(lab.name).plan("server").address)
    assert 40 <= min(map(float, re.findall(r"time=([\d.]+)", output))) < 55
    link = lab.node("far", "ip", "-details", "link", "show", "eth0")
    assert " mtu 1400 " in link and " gso_max_segs 1 " in link


def test_properties_last_as_long_as_the_lab(make_lab):
    lab = make_lab(CLUSTER)
    layout = find_lab(lab.name).layout
    assert_shaped(lab)
    lab.moorings("node", "poweroff", "far")
    lab.moorings("node", "start", "far")
    assert_shaped(lab)
    if not netem.is_available():
        relay = relay_client.pid(layout.run / "links")
        assert leak_check.processes_of(layout.id, "links.relay") == [relay]
        os.kill(relay, signal.SIGKILL)
        status = lab.moorings("status", check=False)
        assert "relay that shapes links has died" in status.stdout + status.stderr
        lab.moorings("up", "--no-merge")
        assert_shaped(lab)
