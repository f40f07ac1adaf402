"""restic keeps a repository in a cluster's bucket through a relay, on both doubles with the documented rights."""

import hashlib
import random
import threading

import pytest
import requests

from moorings_core.clusters.recovery.relay import Relay
from moorings_core.clusters.recovery.relayed_access import cluster_repository, object_store
from moorings_core.volumes.copier.backups import restic
from moorings_core.volumes.copier.backups.job import JobFailed, Repository
from moorings_labs.clouds.aws.account import ADMINISTRATOR_KEY, SECRET

from .platforms import aws, gce, platform, workstation  # noqa: F401

# ruff: noqa: F811
pytestmark = [pytest.mark.slow, pytest.mark.full_setup, pytest.mark.timeout(300)]


def opened(platform, directory, url, **keys):
    settings = Repository("", f"{url}/cluster", "secret", is_relayed=not keys, **keys)
    return cluster_repository(platform.file().config, settings, restic.find(), directory)


def test_a_server_writes_and_prunes_and_its_creator_reads_but_no_other_cluster(platform, tmp_path):
    cloud, bucket = platform.create()
    platform.back_up(cloud, b"keys")
    content = random.Random(1).randbytes(3 << 20)
    with platform.acting_as(cloud):
        repository = opened(platform, tmp_path, bucket.url)
        assert repository.identity() == ""
        repository.create()
        repository.write(content[::-1], "shop", "uid", "", [])
        kept = repository.write(content, "shop", "uid", "", [])
        repository.delete(repository.backups()[:1])
    assert opened(platform, tmp_path, bucket.url).read(kept) == content
    assert sum(platform.target(bucket.url).sizes("cluster/data/").values()) < 1.1 * len(content)
    assert platform.newest() == b"keys"
    with platform.acting_as(None), pytest.raises(JobFailed, match=r"refuses access.*(storage\.objects|s3:)"):
        opened(platform, tmp_path, bucket.url).identity()
    assert platform.delete(data=True).endswith("nothing of the cluster is left in the cloud")


def test_restic_reads_the_same_repository_with_keys(aws, tmp_path):
    _, bucket = aws.create()
    relayed = opened(aws, tmp_path, bucket.url)
    relayed.create()
    backup = relayed.write(b"store", "shop", "uid", "", [])
    (tmp_path / "direct").mkdir()
    keys = {"endpoint": aws.double.url, "region": aws.double.region, "access_key": ADMINISTRATOR_KEY, "secret_key": SECRET}
    assert opened(aws, tmp_path / "direct", bucket.url, **keys).read(backup) == b"store"


def test_the_relay_gives_only_whole_files_of_the_repository_to_the_holder_of_its_token(platform):
    cloud, bucket = platform.create()
    platform.back_up(cloud, b"keys")
    (foreign,) = platform.target(bucket.url).names()
    relay = Relay(object_store(platform.file().config, bucket.url), "127.0.0.1", 0)
    threading.Thread(target=relay.serve_forever).start()
    name = f"data/{hashlib.sha256(b'content').hexdigest()}"

    def ask(method, path, token=relay.token, **options):
        return requests.request(method, f"http://127.0.0.1:{relay.server_address[1]}/{path}", auth=("moorings", token), **options)

    try:
        assert ask("POST", name, "guess", data=b"content").status_code == 401
        assert ask("POST", name, data=b"contenT").status_code == 400
        assert [ask(method, name).status_code for method in ("GET", "HEAD")] == [404, 404]
        assert ask("POST", name, data=b"content").ok
        ranges = ("2-4", "5-", "5-99", "7-9")
        assert [ask("GET", name, headers={"Range": f"bytes={each}"}).content for each in ranges] == [b"nte", b"nt", b"nt", b""]
        assert [ask(method, foreign).status_code for method in ("GET", "DELETE")] == [400, 400]
        assert ask("POST", "config", headers={"Content-Length": str(1 << 40)}, data=iter(())).status_code == 400
    finally:
        relay.close()
    assert platform.newest() == b"keys"
