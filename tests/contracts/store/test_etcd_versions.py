"""What a store refuses to open on etcd: a version that loses writes, and keys of a later release."""

from pathlib import Path

import pytest
from aetcd import rpc

from moorings_core.base.release import UnknownFormat
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.kubernetes.store.etcd.versions import UnsupportedEtcd, is_durable
from tests.support.etcd_process import Etcd, program


def test_which_versions_keep_acknowledged_writes():
    versions = ["3.3.27", "3.4.21", "3.4.22", "3.5.0", "3.5.5", "3.5.6-rc.0", "3.5.6", "3.6.0", "4.0.0"]
    assert list(filter(is_durable, versions)) == ["3.4.22", "3.5.6", "3.6.0", "4.0.0"]


async def test_a_member_of_such_a_version_is_refused(tmp_path):
    """Debian's etcd, with an earlier version in the place of its own."""
    older = tmp_path / "etcd"
    older.write_bytes(Path(program()).read_bytes().replace(b"3.4.23", b"3.4.21"))
    older.chmod(0o755)
    etcd = Etcd(tmp_path, path=str(older))
    etcd.start()
    try:
        with pytest.raises(UnsupportedEtcd, match=rf"127\.0\.0\.1:{etcd.port} is 3\.4\.21, which can lose acknowledged writes: upgrade it"):
            await EtcdStore.open(tmp_path, {"endpoints": [etcd.endpoint]})
    finally:
        etcd.stop()


async def test_keys_of_a_later_format_are_refused(tmp_path, etcd):
    store = await EtcdStore.open(tmp_path, {"endpoints": [etcd.endpoint]})
    before = await store._ask("Put", rpc.PutRequest(key=b"/moorings/format", value=b"2", prev_kv=True))
    await store.close()
    assert before.prev_kv.value == b"1"
    with pytest.raises(UnknownFormat, match="/moorings/format has the etcd format '2'"):
        await EtcdStore.open(tmp_path, {"endpoints": [etcd.endpoint]})
