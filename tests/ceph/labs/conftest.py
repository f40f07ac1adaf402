import pytest

from moorings_labs.pytest_plugin import temporary_lab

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
def lab(outside, request):
    with temporary_lab(CLUSTER.format(outside=outside), request) as lab:
        yield lab
