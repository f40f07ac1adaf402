"""The user's machine writes and finds backups of clusters, in a directory and in S3."""

import pytest

from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.recovery.sources import open_repository, or_scheduled, read_source, scheduled_backups
from moorings_core.ports.errors import MooringsError
from moorings_core.volumes.commands.repositories import Address, local_settings
from tests.e2e.backups.s3 import s3_double
from tests.unit.recovery.backups import METAL

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(300)]


@pytest.fixture
def file(tmp_path):
    return ClusterFile.load(tmp_path / "metal.yaml", METAL)


def test_s3_gives_the_newest_backup_or_the_named_one(file, tmp_path, monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "testing")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "testing")
    password = tmp_path / "typed"
    password.write_bytes("sécret\r\n".encode("utf-16"))
    with s3_double() as url:
        address = Address("s3://bucket/shop", url, password_file=password)
        repository = open_repository(file, local_settings(address), tmp_path)
        assert repository.identity() == ""
        assert repository.create() == repository.identity()
        first = repository.write(b"first", "shop", "uid", "https://[2001:db8::1]:6443", [])
        repository.write(b"second", "shop", "uid", "", [])
        password.write_text("sécret")
        assert read_source(file, address, "", tmp_path).store == b"second"
        named = read_source(file, address, first[:8], tmp_path)
        assert (named.store, named.backup.server) == (b"first", "https://[2001:db8::1]:6443")
        repository.delete([named.backup])
        assert [repository.read(backup.id) for backup in repository.backups()] == [b"second"]
        password.write_text("wrong")
        with pytest.raises(MooringsError, match="has another password"):
            read_source(file, address, "", tmp_path)


def test_scheduled_backups_give_the_newest_unless_two_clusters_have_the_name(file, tmp_path):
    for name in ("shop-20250101T000000Z-aaaaaaaa", "shop-20250102T000000Z-aaaaaaaa", "shop-two-20250103T000000Z-bbbbbbbb"):
        (tmp_path / f"{name}.backup").write_text(name)
    assert read_source(file, Address(str(tmp_path)), "", tmp_path).store == b"shop-20250102T000000Z-aaaaaaaa"
    oldest = scheduled_backups(file, Address(str(tmp_path)))[0]
    assert read_source(file, Address(oldest), "", tmp_path).store == b"shop-20250101T000000Z-aaaaaaaa"
    (tmp_path / "shop-20250104T000000Z-cccccccc.backup").touch()
    with pytest.raises(MooringsError, match="several clusters named shop"):
        read_source(file, Address(str(tmp_path)), "", tmp_path)


def test_the_files_schedule_stands_in_only_for_an_address_that_is_left_out(file, tmp_path):
    schedule = "server: {clusterBackups: {to: /backups/shop/, passwordFile: password}}\n"
    scheduled = ClusterFile.load(tmp_path / "scheduled.yaml", METAL + schedule)
    assert or_scheduled(scheduled, Address("")).url == "/backups/shop"
    assert or_scheduled(scheduled, Address("/other")).url == "/other"
    assert or_scheduled(file, Address("")).url == ""
    with pytest.raises(MooringsError, match="add their repository: /backups/shop"):
        scheduled_backups(scheduled, Address(""))
    with pytest.raises(MooringsError, match="--id is for a repository"):
        read_source(file, Address(""), "3fa1c2d9", tmp_path)
