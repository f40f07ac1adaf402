import shutil
import tempfile
from pathlib import Path

import pytest

from .loopback_ceph import LoopbackCeph, Node, remove_mounts


@pytest.fixture(scope="session")
def ceph(tmp_path_factory):
    directory = tmp_path_factory.mktemp("ceph")
    cluster = LoopbackCeph(directory)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()
        shutil.rmtree(directory)


@pytest.fixture
async def nodes(ceph):
    """Return a function that starts a driver."""
    root = Path(tempfile.mkdtemp(prefix="ceph"))  # short, for sockets
    started = []

    async def start(backend="ceph", name="a", **parameters):
        started.append(Node(ceph, backend, root / name, name, **parameters))
        (root / name).mkdir()
        return await started[-1].start()

    yield start
    for node in started:
        await node.stop()
    remove_mounts(root)
    shutil.rmtree(root)
