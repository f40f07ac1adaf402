"""A lab of the first release starts with today's code once it is powered off, by the manual's steps, and has lost nothing."""

import sys
from pathlib import Path

import pytest

from moorings_core.base.release import VERSION
from moorings_core.ports.objects import name_of, uid_of
from moorings_labs.lab import find_lab
from tests.e2e.lab.pods_support import Room, config_map, secret
from tests.faults import workloads
from tests.stored_data.catalog import RELEASES
from tests.upgrades import release
from tests.upgrades.linked_lab import lab_of_release, runs_from

pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(400),
    pytest.mark.skipif(not release.is_in_history(), reason="needs the repository's history"),
]
NODES = ("server", "node-1")
LAB = """
storage: [{name: local, backend: image, default: true, parameters: {fsType: ext4}}]
lab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}
"""


def objects_of(lab):
    found = lab.get("configmaps,secrets,services,pods,persistentvolumeclaims,persistentvolumes", "-n", "default")["items"]
    return {(each["kind"], name_of(each)): (uid_of(each), each.get("data"), each.get("spec")) for each in found}


def test_it_keeps_its_objects_its_pod_and_its_volume(tmp_path):
    with lab_of_release(tmp_path, LAB, commit=RELEASES["0.1.0"]) as lab:
        pods = Room(lab, "default")
        root = find_lab(lab.name).layout.root
        pods.apply(config_map("settings", colour="blue"), secret("login", password="open"))
        pods.apply(workloads.claim("orders"), workloads.web("shop", "node-1", "shop", claim="orders"))
        pods.kubectl("expose", "pod", "shop", "--name=front", "--port=80", "--target-port=8080")
        pods.ready("shop")
        pods.sh("shop", "echo kept > /data/word && sync /data/word /data")
        objects = objects_of(lab)
        container = pods.status("shop")["containerID"]

        assert "these nodes still run: node-1, server" in lab.moorings("up", "--no-merge", check=False).stderr
        for node in NODES:
            lab.moorings("node", "poweroff", node)
        lab.moorings("up", "--no-merge", timeout=200)

        assert all(runs_from(lab, node, Path(sys.prefix)) for node in NODES)
        assert f"none: all run {VERSION}" in lab.moorings("upgrade", "plan").stdout
        assert objects_of(lab) == objects
        assert lab.node("node-1", "cat", "/etc/hostname").strip() == "node-1", "the node still has the machine's root"
        lab.wait_for("the pod has a new container", lambda: pods.status("shop").get("containerID") not in (None, container), 60)
        pods.ready("shop")
        assert pods.sh("shop", "cat /data/word") == "kept"
        lab.wait_for("the Service answers", lambda: pods.sh("shop", "timeout 5 wget -qO- http://front/name", check=False) == "shop", 60)
    assert not root.exists()  # `lab_of_release` has run `down`, and fails if that leaves anything in the kernel
