"""A lab of two nodes in two zones with a class of each backend. On their disks a power cut loses unsynced data."""

import pytest

from moorings_labs import pytest_plugin
from moorings_labs.pytest_plugin import temporary_lab

from .writers import Writers

CLUSTER = """
storage:
- {name: local, backend: image, default: true, parameters: {fsType: ext4}}
- {name: subvolumes, backend: btrfs, parameters: {poolSize: 2Gi}}
- {name: everywhere, backend: hostpath, parameters: {shared: true, attach: true, root: ../../../shared}}
lab:
  nodes:
  - {name: server, roles: [server], disk: 1Gi}
  - {name: node-1, disk: 8Gi, labels: {topology.kubernetes.io/zone: a}}
  - {name: node-2, disk: 8Gi, labels: {topology.kubernetes.io/zone: b}}
"""


@pytest.fixture(scope="package")
def two_zones(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.fixture
def db(two_zones):
    """Writers that are not started yet, in a namespace of their own; afterwards no volume of it is left."""
    made = Writers(two_zones, f"n{next(pytest_plugin.counter)}")
    two_zones.create_namespace(made.namespace)
    yield made
    print(two_zones.kubectl("get", "volumemoves,events", "-n", made.namespace, check=False).stdout)
    two_zones.delete("namespace", made.namespace, timeout=60)
    two_zones.moorings("volume", "forget", "--all", "-A")
    two_zones.wait_for("its volumes are deleted", lambda: not made.volumes())
