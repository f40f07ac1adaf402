"""`moorings cluster reboot` in a cloud, with the shipped files and only the documented rights."""

import json

import pytest

from tests.e2e.clusters.firmware import Firmware
from tests.e2e.clusters.metal import Metal

from .test_server_changes import Changing

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.timeout(1500)]
MAIN = "shop-main-1"
SPOT = "shop-spot-1"


def boots(cluster):
    nodes = json.loads(cluster.kubectl("get", "nodes", "-o", "json"))["items"]
    return {node["status"]["nodeInfo"]["bootID"] for node in nodes}


@pytest.mark.parametrize("like", ["gce", "aws"])
def test_machines_reboot_in_turn_and_a_pod_takes_its_disk_along(make_lab, tmp_path, like):
    cluster = Changing(make_lab, tmp_path / "cluster.yaml", like)
    cluster.write(*cluster.tree["machines"]["pools"])
    cluster.start_diary()
    assert cluster.diary() == [SPOT]
    instances = cluster.lab.cloud()["instances"]
    server, worker = sorted(instances, key=lambda name: bool(instances[name]["devices"]))
    earlier_boots = boots(cluster)
    firmware = Firmware(Metal(cluster.lab, programs=None))
    firmware.install([server, worker])

    firmware.broken = {worker}
    stopped = cluster.attempt("cluster", "reboot", "--timeout", "150")
    assert stopped.returncode == 1 and f"{SPOT} has not returned" in stopped.stderr, stopped.stderr
    assert firmware.order == [server, worker]
    assert cluster.diary() == [SPOT, MAIN]

    firmware.start(worker)
    assert "rebooted 1 host" in cluster.moorings("cluster", "reboot").stderr
    assert firmware.order == [server, worker]
    assert len(boots(cluster) - earlier_boots) == 2
    assert cluster.ready_nodes() == {MAIN: True, SPOT: True}
    assert cluster.diary() == [SPOT, MAIN]
    assert cluster.lab.cloud()["instances"].keys() == instances.keys()
    assert cluster.moorings("diff").stdout == ""
