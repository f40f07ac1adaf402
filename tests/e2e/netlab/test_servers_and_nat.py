"""Three servers and a node behind NAT, whose agent has tunnels to only one of them."""

import pytest

from moorings_labs.lab import find_lab

from . import behind_nat

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
FILE = """
server: {store: {backend: etcd}}
lab:
  profile: default
  sites: [{name: home, nat: true, link: {delay: 10ms}}]
  nodes: [{prefix: server, count: 3, roles: [server]}, {name: home-1, switches: [home]}]
"""


def test_every_server_reaches_the_node_also_after_the_loss_of_the_one_that_it_has_joined(make_lab):
    lab = make_lab(FILE)
    servers = {name: f"--server=https://{find_lab(lab.name).addresses[name]}:6443" for name in ("server-1", "server-2", "server-3")}
    behind_nat.nat_address(lab, "home-1")
    behind_nat.start_web(lab, "home-1")
    behind_nat.start_webhook(lab, "guard", "home-1")
    for flag in servers.values():
        behind_nat.check_streams(lab, "home-1", flag)
        behind_nat.check_webhook(lab, "guard", "home-1", flag)
        assert "Connection refused" in lab.kubectl(flag, "get", "--raw", "/api/v1/nodes/home-1:1/proxy/", check=False).stderr
    assert "NAT" not in behind_nat.reported_problems(lab, "home-1"), "no other site has pods"

    lab.moorings("node", "poweroff", "server-1")
    del servers["server-1"]
    lab.wait_for("new tunnels", lambda: lab.kubectl(servers["server-2"], "logs", "web-home-1"), timeout=90)
    for flag in servers.values():
        behind_nat.check_streams(lab, "home-1", flag)
        behind_nat.check_webhook(lab, "guard", "home-1", flag)
