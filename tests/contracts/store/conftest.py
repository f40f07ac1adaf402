import pytest

from tests.support.etcd_process import Etcd


@pytest.fixture(scope="module")
def shared_etcd(tmp_path_factory):
    """An etcd for all tests of a module; `etcd` is a test's own."""
    etcd = Etcd(tmp_path_factory.mktemp("etcd"))
    etcd.start()
    yield etcd
    etcd.stop()
