"""A lock of another machine, as one that is lost leaves it, does not hold up the backups of a cluster."""

import os
import subprocess
from unittest.mock import AsyncMock

import pytest

from moorings_core.base.polling import poll
from moorings_core.clusters.recovery.backup_run import BackupOptions, BackupRun
from moorings_core.clusters.recovery.repository import ClusterRepository
from moorings_core.volumes.copier.backups import restic
from moorings_core.volumes.copier.backups.job import Repository

pytestmark = [pytest.mark.slow, pytest.mark.full_setup, pytest.mark.timeout(120)]


async def test_a_deletion_is_put_off_while_another_holds_a_lock(tmp_path):
    directory = tmp_path / "repository"
    repository = ClusterRepository(Repository("", str(directory), "secret"), restic.find(), tmp_path)
    repository.create()
    run = BackupRun(AsyncMock(), {}, repository, BackupOptions())
    environment = os.environ | {"RESTIC_PASSWORD": "secret", "RESTIC_REPOSITORY": str(directory)}
    with subprocess.Popen([restic.find(), "--no-cache", "backup", "--stdin"], stdin=subprocess.PIPE, env=environment):
        assert poll(lambda: any((directory / "locks").iterdir()), 30, 0.05)
        repository.write(b"store", "shop", "uid", "", [])
        await run._delete("uid", repository.backups())
        assert len(repository.backups()) == 1
    await run._delete("uid", repository.backups())
    assert not repository.backups()
