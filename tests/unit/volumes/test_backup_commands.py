"""The backup verbs when they are repeated or corrected. The tests stand in for the controller."""

import asyncio
from datetime import UTC, datetime

import pytest

from moorings_core.base.pki.authority import Authority
from moorings_core.cli.cluster_choice import ChosenCluster
from moorings_core.cli.volume_backups import backup as backup_verb
from moorings_core.client.resources import (
    BACKUP_REPOSITORIES,
    PERSISTENT_VOLUME_CLAIMS,
    REPOSITORY_REQUESTS,
    SECRETS,
    VOLUME_BACKUPS,
    VOLUME_RESTORES,
)
from moorings_core.health.backup_findings import volume_backups
from moorings_core.health.snapshot import Snapshot
from moorings_core.ports.errors import Forbidden
from moorings_core.volumes.api import volume_backup_crds
from moorings_core.volumes.commands import backup_listing, backups, restores
from moorings_core.volumes.commands.repositories import Address, BackupError, connect, new_object
from moorings_testing import until

URL = "s3://bucket/db"
ENTRY = {"id": "0" * 64, "claim": "copy", "node": "n1", "volumeMode": "Filesystem", "accessModes": [], "request": "1", "size": "1"}
ENTRY |= {"dataBytes": 1, "addedBytes": 1, "time": "2030-01-01T00:00:00Z", "source": "snapshot"}
ENTRY |= {"claimUID": "", "storageClass": "", "encrypted": False, "set": "", "setSize": 0, "wholeNamespace": False, "state": "ok"}


@pytest.fixture
async def client(api, monkeypatch, tmp_path):
    for name in ("AWS_SESSION_TOKEN", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)
    for name, value in {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key", "XDG_CONFIG_HOME": str(tmp_path)}.items():
        monkeypatch.setenv(name, value)
    await api.create(*(made for _, made in volume_backup_crds.objects()))
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await api.create(new_object(PERSISTENT_VOLUME_CLAIMS, "default", "data", spec=spec))
    return api.client


async def opened(client, address):
    name = (await connect(client, "default", address, may_create=True))["metadata"]["name"]
    return await client.patch(BACKUP_REPOSITORIES, name, "default", {"status": {"id": "1"}}, subresource="status")


async def back_up(client, address, status, spec=None):
    """Run the verb, and end its VolumeBackup with a status."""

    async def unfinished():
        return [each for each in (await client.list(VOLUME_BACKUPS, "default")).items if "status" not in each]

    command = asyncio.create_task(backups.back_up(client, "default", address, {"claimName": "data"} | (spec or {}), wait=True))
    await until(unfinished, "the VolumeBackup")
    (backup,) = await unfinished()
    status = {"message": "text", "completionTime": "2030-01-01T00:00:00Z"} | status
    await client.patch(VOLUME_BACKUPS, backup["metadata"]["name"], "default", {"status": status}, subresource="status")
    await command


async def problems(client):
    return [each for each in volume_backups(await Snapshot.read(client), datetime.now(UTC)) if each.advice]


async def test_a_misspelt_address_leaves_no_repository_and_no_finding_after_its_correction(client):
    with pytest.raises(BackupError):
        await back_up(client, Address(URL, "http://127.0.0.1:1"), {"phase": "Failed", "reason": "RepositoryUnreachable"})
    assert [(await client.list(kind, "default")).items for kind in (BACKUP_REPOSITORIES, SECRETS)] == [[], []]
    (problem,) = await problems(client)
    assert "--to ADDRESS" in problem.advice

    await back_up(client, Address(URL, "http://127.0.0.1:2"), {"phase": "Completed", "mover": {"backups": [ENTRY]}})
    assert await problems(client) == []


async def test_a_schedule_keeps_its_repository_and_the_error_says_so(client):
    with pytest.raises(BackupError, match="delete backupschedule data-"):
        await back_up(client, Address(URL), {"phase": "Failed", "reason": "AccessDenied"}, {"schedule": "@daily"})
    assert len((await client.list(BACKUP_REPOSITORIES, "default")).items) == 1


async def test_refused_keys_name_the_secret_that_has_them(client):
    secret = (await opened(client, Address(URL)))["spec"]["credentialsSecretName"]
    with pytest.raises(BackupError, match=f"Secret default/{secret}"):
        await back_up(client, Address(), {"phase": "Failed", "reason": "AccessDenied"})


async def test_no_option_of_a_repository_is_silently_ignored(client, tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    for file in (first, second):
        file.write_bytes(Authority.create("ca").cert_pem)
    with pytest.raises(BackupError, match=r"key ca\.crt"):
        await connect(client, "default", Address(URL, credentials_secret="own", ca_file=first), may_create=True)
    with pytest.raises(BackupError, match="only to S3"):
        await connect(client, "default", Address("/backups", ca_file=first), may_create=True)

    repository = await opened(client, Address(URL, region="a", ca_file=first))
    assert await connect(client, "default", Address(URL, region="a", ca_file=first), may_create=True) == repository
    for address in (Address(URL, region="b"), Address(URL, credentials_secret="own"), Address(URL, ca_file=second)):
        with pytest.raises(BackupError, match="differs"):
            await connect(client, "default", address, may_create=True)


async def test_a_file_without_a_certificate_is_refused(client, tmp_path):
    (tmp_path / "ca").write_bytes(Authority.create("ca").certificate.key_pem)
    with pytest.raises(BackupError, match="PEM"):
        await connect(client, "default", Address(URL, ca_file=tmp_path / "ca"), may_create=True)


async def test_temporary_keys_get_a_warning(client, monkeypatch, capsys):
    monkeypatch.setenv("AWS_SESSION_TOKEN", "token")
    await opened(client, Address(URL))
    assert "expire" in capsys.readouterr().err


async def test_a_repeated_restore_follows_the_one_that_has_no_claim_yet(client, monkeypatch):
    listed = backup_listing.Listed(ENTRY, await opened(client, Address(URL)))
    monkeypatch.setattr(restores, "find", lambda *_: asyncio.sleep(0, [listed]))
    for _ in range(2):
        await restores.restore(client, backup_listing.Source("default", Address()), "0000", "default", {}, wait=False)
    assert len((await client.list(VOLUME_RESTORES, "default")).items) == 1


async def test_a_failed_reconnection_keeps_the_password_that_was_there_before(client, monkeypatch):
    async def unreachable(*_):
        raise BackupError("unreachable")

    repository = await opened(client, Address(URL))
    await client.delete(BACKUP_REPOSITORIES, repository["metadata"]["name"], "default")
    monkeypatch.setattr(backup_listing, "_request", unreachable)
    with pytest.raises(BackupError, match="unreachable"):
        await backup_listing.show(client, backup_listing.Source("default", Address(URL)), "", "json")
    assert (await client.list(BACKUP_REPOSITORIES, "default")).items == []
    await client.get(SECRETS, repository["spec"]["passwordSecretName"], "default")


@pytest.mark.parametrize(
    "verb",
    [
        lambda client, source: restores.restore(client, source, "0000", "default", {}, wait=False),
        lambda client, source: backup_listing.delete(client, source, "0000", dry_run=False),
    ],
    ids=["restore", "delete-backup"],
)
async def test_an_interruption_during_the_search_says_that_nothing_has_started(client, capsys, verb):
    async def requests():
        return (await client.list(REPOSITORY_REQUESTS, "default")).items

    await opened(client, Address(URL))
    command = asyncio.create_task(verb(client, backup_listing.Source("default", Address())))
    await until(requests, "the search")
    await asyncio.sleep(0)
    command.cancel()
    with pytest.raises(asyncio.CancelledError):
        await command
    messages = capsys.readouterr().err
    assert ("run the command again" in messages, "continues" in messages) == (True, False)


async def test_an_unknown_name_of_a_repository_is_repeated_in_the_error(client):
    with pytest.raises(BackupError, match=r"has no BackupRepository 'backups'.*absolute directory"):
        await connect(client, "default", Address("backups"), may_create=True)


async def test_a_user_without_the_role_is_told_its_name(client, monkeypatch):
    async def refuse(*_):
        raise Forbidden("cannot list")

    monkeypatch.setattr(client, "list", refuse)
    with pytest.raises(BackupError, match=r"(?s)cannot list.*kubectl -n shop create rolebinding .* moorings:volume-backups"):
        await connect(client, "shop", Address(URL), may_create=True)


@pytest.mark.parametrize("spec", [{"schedule": "61 * * * *"}, {"schedule": "@daily", "timeZone": "Mars/Olympus"}])
async def test_a_bad_schedule_leaves_no_repository_secret_or_password(client, tmp_path, spec):
    with pytest.raises(BackupError, match="is not valid"):
        await backups.back_up(client, "default", Address(URL), {"claimName": "data"} | spec, wait=False)
    assert [(await client.list(kind, "default")).items for kind in (BACKUP_REPOSITORIES, SECRETS)] == [[], []]
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("words", "lab", "spec"),
    [
        ("data mine", "mine", {"claimName": "data"}),
        ("data pvc/mine", None, {"claimNames": ["data", "mine"]}),
        ("wal data", None, {"claimNames": ["data", "wal"]}),
        ("--all mine", "mine", {"allClaims": True}),
    ],
)
def test_a_lab_can_still_follow_the_claim(monkeypatch, words, lab, spec):
    calls = []
    monkeypatch.setattr("moorings_core.config.kubeconfig_choice.lab_names", lambda: ["mine"])
    monkeypatch.setattr(backups, "back_up", lambda client, namespace, address, spec, wait: spec)
    monkeypatch.setattr(ChosenCluster, "namespace", "default")
    monkeypatch.setattr(ChosenCluster, "run", lambda self, work: calls.append((self.lab, work(None))))
    backup_verb.main(words.split(), standalone_mode=False)
    assert calls == [(lab, spec)]


@pytest.mark.parametrize(
    ("address", "region"),
    [(Address(URL), ""), (Address(URL, region="eu-west-1"), "eu-west-1"), (Address(URL, "http://127.0.0.1:1"), "us-west-2")],
)
async def test_the_region_of_the_shell_is_not_taken_for_that_of_a_bucket_on_aws(client, monkeypatch, address, region):
    monkeypatch.setenv("AWS_REGION", "us-west-2")
    repository = await connect(client, "default", address, may_create=True)
    assert repository["spec"].get("region", "") == region
