"""Three servers on etcd, one in each rack: the cluster survives the loss of a rack."""

import pytest

from tests.e2e.netlab.test_servers import assert_the_node_follows

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(500)]
CLUSTER = """
server: {store: {backend: etcd}}
lab:
  profile: default
  racks: {count: 3, spines: 1}
  nodes:
  - {name: server-1, roles: [server], switches: [rack-1]}
  - {name: server-2, roles: [server], switches: [rack-2]}
  - {name: server-3, roles: [server], switches: [rack-3]}
  - {name: node-1, switches: [rack-1]}
"""


def test_the_cluster_works_while_a_rack_with_a_server_is_cut_off(make_lab):
    lab = make_lab(CLUSTER)
    with lab.fault("link-down", "leaf-3"):
        assert_the_node_follows(lab, "without-rack-3")
    assert_the_node_follows(lab, "with-all-racks")
