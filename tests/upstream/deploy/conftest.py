import pytest

from . import upstream_cluster


@pytest.fixture
def cluster(make_lab, tmp_path, request):
    """Two nodes of upstream's Kubernetes, without a pod network. A module's CLUSTER_OPTIONS are passed to `start`."""
    options = getattr(request.module, "CLUSTER_OPTIONS", {})
    return upstream_cluster.start(make_lab(upstream_cluster.MACHINES, like="metal", empty=True).name, tmp_path, **options)
