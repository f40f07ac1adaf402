"""A driver that has come with upstream's sidecars is left to them, as long as they are there."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from moorings_core.kubernetes.csi_sidecars.driver_assignment import DriverAssignment
from moorings_core.kubernetes.csi_sidecars.sidecar_detection import served_by
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_testing import builders

PLACE = "/var/lib/kubelet/plugins/d"


class Heard:
    """An informer or a plugin watcher: whoever listens is told what the test says."""

    def __init__(self, drivers=()):
        self.handlers, self.on_registered, self.on_gone = [], [], []
        self.drivers = {driver.name: driver for driver in drivers}

    def on_change(self, handler):
        self.handlers.append(handler)

    def tell(self, old, new):
        for handler in self.handlers:
            handler(old, new)


def pod(image, path=PLACE, mounts="socket"):
    containers = [{"name": "driver", "image": "d"}, {"name": "s", "image": image, "volumeMounts": [{"name": mounts, "mountPath": "/csi"}]}]
    volumes = [{"name": "socket", "hostPath": {"path": path}}, {"name": "other", "emptyDir": {}}]
    return builders.pod("p", "n", containers=containers, volumes=volumes)


def test_the_agent_acts_for_a_driver_while_no_sidecar_of_its_own_does():
    driver = Driver("d", SimpleNamespace(socket=Path(PLACE) / "csi.sock"), "n", {}, 0, frozenset({"CREATE_DELETE_VOLUME"}))
    reach, pods = DriverAssignment(None, Heard([driver]), CsiDriverLister(None), "n"), Heard()
    reach.own_sidecars.listen(pods)
    assert reach.driver("d") is driver
    pods.tell(None, pod("registry.k8s.io/sig-storage/csi-provisioner:v6.3.0"))
    assert reach.driver("d") is None
    pods.tell(pod("registry.k8s.io/sig-storage/csi-provisioner:v6.3.0"), None)
    assert reach.driver("d") is driver


@pytest.mark.parametrize(
    ("given", "found"),
    [
        (pod("registry.k8s.io/sig-storage/csi-attacher:v4.12.0"), [PLACE]),
        (pod("rancher/mirrored-longhornio-csi-resizer@sha256:0123"), [PLACE]),
        (pod("localhost:5000/csi-snapshotter", f"{PLACE}/"), [PLACE]),
        (pod("registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.17.0"), []),
        (pod("registry.k8s.io/sig-storage/snapshot-controller:v8.6.0"), []),
        (pod("registry.k8s.io/sig-storage/csi-provisioner:v6.3.0", mounts="other"), []),
    ],
)
def test_a_sidecar_is_known_by_its_image_and_its_driver_by_the_socket_s_directory(given, found):
    assert list(served_by(given)) == found
