import pytest

from tests.support import upstream_versions

from . import moving_cluster


@pytest.fixture(scope="module")
def lab(request, tmp_path_factory):
    """A module's CLUSTER_OPTIONS are passed to `start`."""
    version = str(getattr(request, "param", upstream_versions.NEWEST))
    options = getattr(request.module, "CLUSTER_OPTIONS", {})
    with moving_cluster.start(request, tmp_path_factory.mktemp("moves"), version, **options) as cluster:
        yield cluster
