import pytest

from tests.support import upstream_versions

from . import upstream_cluster


@pytest.fixture
def cluster(make_lab, lab_kubernetes, tmp_path, request):
    """Two nodes of upstream's Kubernetes, without a pod network. A module's CLUSTER_OPTIONS are passed to `start`."""
    options = getattr(request.module, "CLUSTER_OPTIONS", {})
    return upstream_cluster.start(make_lab, lab_kubernetes or upstream_versions.NEWEST, tmp_path, **options)
