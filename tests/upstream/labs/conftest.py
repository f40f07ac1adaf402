import pytest

from moorings_labs.pytest_plugin import temporary_lab
from tests.support import upstream_versions

STORAGE = [{"name": "local", "backend": "image", "default": True}]


@pytest.fixture(scope="session")
def lab(request):
    version = str(getattr(request, "param", upstream_versions.NEWEST))
    nodes = [{"count": 2, "disk": "2Gi", "memory": "2Gi", "labels": {"node-role.kubernetes.io/worker": ""}}]
    file = {"cloud": {"backend": "metal"}, "storage": STORAGE, "lab": {"kubernetes": upstream_versions.section(version), "nodes": nodes}}
    with temporary_lab(file, request) as cluster:
        cluster.kubectl("create", "deployment", "web", "--replicas=2", "--image=moorings.dev/busybox:1", "--", "httpd", "-f", "-h", "/etc")
        cluster.kubectl("expose", "deployment/web", "--port=80")
        cluster.kubectl("rollout", "status", "deployment/web")
        yield cluster


@pytest.fixture
def section(lab_kubernetes):
    return lambda **fields: upstream_versions.section(lab_kubernetes or upstream_versions.NEWEST, **fields)
