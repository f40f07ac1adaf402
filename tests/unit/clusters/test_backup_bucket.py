"""Which clusters get a bucket for their store's backups, and what the others are told."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.clusters.lifecycle.backup_bucket import BackupBucket
from moorings_core.clusters.lifecycle.backup_warnings import warn_if_unprotected
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile, completed
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.config import cluster_map, load_text
from moorings_core.ports.buckets import BucketUnavailable
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.provisioning import ClusterSettings

URL = "gs://own"


def cluster_file(parameters="", backups=""):
    text = f"""
cloud: {{backend: gce, parameters: {{project: my-project, region: europe-west4}}}}
machines: {{pools: [{{name: main, roles: [server, node]}}], parameters: {{{parameters}}}}}
server: {{backups: {{{backups}}}}}
"""
    return ClusterFile.load(Path("gce.yaml"), text)


class Buckets:
    url = URL

    def __init__(self, is_allowed):
        self.is_allowed = is_allowed

    def listed(self):
        if not self.is_allowed:
            raise BucketUnavailable("no permission")
        return {}


@pytest.mark.parametrize(
    ("file", "stored", "is_allowed", "url", "steps"),
    [
        pytest.param({}, None, True, URL, 1, id="new"),
        pytest.param({}, None, False, "", 0, id="new, without rights"),
        pytest.param({"parameters": "backupBucket: false"}, None, True, "", 0, id="declined"),
        pytest.param({"backups": "to: /mnt"}, None, True, "", 0, id="a place of its own"),
        pytest.param({}, "", True, "", 0, id="running without one"),
        pytest.param({"parameters": "backupBucket: true"}, "", True, URL, 1, id="asked for later"),
        pytest.param({}, URL, False, URL, 0, id="a colleague without rights"),
        pytest.param({}, URL, True, URL, 1, id="deleted by hand"),
    ],
)
async def test_only_a_new_cluster_gets_one_unasked(api, file, stored, is_allowed, url, steps):
    data = {cluster_map.FILE: completed(cluster_file(), (), ClusterSettings(), stored or "")}
    await api.client.create(CONFIG_MAPS, {"metadata": {"name": cluster_map.NAME, "namespace": cluster_map.NAMESPACE}, "data": data})
    bucket = BackupBucket(cluster_file(**file).config, Buckets(is_allowed))
    await bucket.inspect(None if stored is None else api.client, is_new=stored is None)
    assert (len(await bucket.plan()), bucket.url) == (steps, url)


async def test_missing_rights_are_a_warning_unless_the_file_asks_for_the_bucket(capsys):
    async def plan(file):
        bucket = BackupBucket(file.config, Buckets(is_allowed=False))
        await bucket.inspect(None, is_new=True)
        await bucket.plan()
        await warn_if_unprotected(SimpleNamespace(config=file.config, file=file), bucket, ())

    await plan(cluster_file())
    assert "no permission. With the servers' disks you would lose all objects" in capsys.readouterr().err
    with pytest.raises(Refused, match="backupBucket: no permission"):
        await plan(cluster_file("backupBucket: true"))


@pytest.mark.parametrize(("bucket", "expected"), [(URL, BackupsConfig(URL, keep=3)), ("", BackupsConfig())])
def test_the_files_schedule_goes_with_the_bucket(bucket, expected):
    assert load_text(completed(cluster_file(backups="keep: 3"), (), ClusterSettings(), bucket)).server.backups == expected
