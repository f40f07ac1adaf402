"""`moorings restore` and `moorings swap store` into an etcd that refuses some objects, and again once it takes them."""

from __future__ import annotations

import yaml

from moorings_core.kubernetes.store import backup
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.kubernetes.store.verification import verified_archive
from moorings_core.ports.store import Page, Record
from tests.support.etcd_process import Etcd

from .conftest import config_map
from .test_stores import moorings


async def test_a_failed_restore_can_be_restarted(tmp_path):
    (tmp_path / "keys").mkdir()
    (tmp_path / "keys/sa.key").write_bytes(b"key")
    records = [Record(f"core/configmaps/default/{n}", b"x" * size, n + 1) for n, size in enumerate([100, 40_000, 100])]
    backup.save(await verified_archive(Page(records, 3), tmp_path / "keys"), tmp_path / "backup")
    etcd = Etcd(tmp_path, "--max-request-bytes", "20000")
    config, data = tmp_path / "cluster.yaml", tmp_path / "server"
    config.write_text(yaml.safe_dump({"server": {"store": {"backend": "etcd", "parameters": {"endpoints": [etcd.endpoint]}}}}))
    etcd.start()
    try:
        failed = moorings("restore", tmp_path / "backup", "--data", data, "--config", config, check=False)
        assert (failed.returncode, "core/configmaps/default/1 has 4" in failed.stderr) == (1, True), failed.stderr
        etcd.stop()
        etcd.flags = ()
        etcd.start()
        done = moorings("restore", tmp_path / "backup", "--data", data, "--config", config)
        assert done.stdout.startswith("3 objects of revision 3 restored")
        assert (data / "pki/sa.key").read_bytes() == b"key"
        assert sorted(path.name for path in data.iterdir()) == ["pki", "store.json"]
        store = await EtcdStore.open(tmp_path, {"endpoints": [etcd.endpoint]})
        assert (await store.list("")).records == records
        await store.close()
        again = moorings("restore", tmp_path / "backup", "--data", data, "--config", config, check=False)
        assert (again.returncode, "is not empty" in again.stderr) == (2, True)
    finally:
        etcd.stop()


def test_a_failed_store_swap_can_be_restarted(server, tmp_path):
    etcd = Etcd(tmp_path, "--max-request-bytes", "20000")
    server.start()
    server.apply(config_map("large", "x" * 40_000))
    etcd.start()
    try:
        swap = ("swap", "store", "--kubeconfig", server.data / "pki/admin.kubeconfig", "etcd", "-p", f"endpoints={etcd.endpoint}")
        failed = moorings(*swap, check=False)
        assert (failed.returncode, "core/configmaps/default/large has 4" in failed.stderr) == (1, True), failed.stderr
        etcd.stop()
        etcd.flags = ()
        etcd.start()
        assert moorings(*swap).stdout.startswith("the store is etcd after ")
        assert server.get("configmap", "large")["data"]["value"] == "x" * 40_000
    finally:
        server.stop()
        etcd.stop()
