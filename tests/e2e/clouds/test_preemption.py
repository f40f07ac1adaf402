"""A preempted spot machine on a lab like GCE: the cluster moves its pod and disk, and brings the machine back."""

import pytest

from tests.e2e.backends.test_disks import SET, home, starts

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(900)]
FILE = """
network: {backend: vxlan}
lab: {profile: fast, nodes: [{name: server, roles: [server]}, {count: 2, labels: {moorings.dev/spot: "true"}}]}
"""


def test_the_disk_of_a_preempted_node_is_released_and_its_machine_is_started_again(make_lab):
    lab = make_lab(FILE, like="gce")
    lab.apply(SET)
    lab.wait_ready("db-0", timeout=200)
    node = home(lab)
    first = lab.get("pod", "db-0")["metadata"]["uid"]
    with lab.fault("preempt", node):
        lab.wait_for("another pod", lambda: lab.get("pod", "db-0")["metadata"]["uid"] != first, timeout=200)
        lab.wait_for("the start", lambda: lab.get("events", "--field-selector=reason=MachineStarted")["items"], timeout=200)
        lab.wait_for("the node without taints", lambda: not lab.get("node", node)["spec"].get("taints"), timeout=200)
        lab.wait_ready("db-0", timeout=200)
    assert starts(lab) == "2"
