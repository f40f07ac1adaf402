import pytest

from . import upstream_cluster


@pytest.fixture
def cluster(make_lab, tmp_path):
    """Two nodes of upstream's Kubernetes, without a pod network."""
    return upstream_cluster.start(make_lab(upstream_cluster.MACHINES, like="metal", empty=True).name, tmp_path)
