import pytest

from tests.e2e.own_lab import own_lab

CLUSTER = """
storage:
- {{name: safe, backend: ceph, default: true}}
- {{name: shared, backend: cephfs}}
- {{name: local, backend: image}}
lab:
  mounts: [{{hostPath: {outside}, nodePath: /outside}}]
  nodes:
  - {{name: server, roles: [server]}}
  - {{name: node-1}}
  - {{name: node-2}}
"""


@pytest.fixture(scope="package")
def outside(tmp_path_factory):
    """A directory that nodes have at /outside: what pods write there survives any fault."""
    return tmp_path_factory.mktemp("outside")


@pytest.fixture(scope="package")
def lab(tmp_path_factory, outside):
    yield from own_lab("ceph", CLUSTER.format(outside=outside), tmp_path_factory)
