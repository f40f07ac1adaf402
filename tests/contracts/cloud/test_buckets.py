"""The bucket for the store's backups, and the deletion of kept data, on both doubles with the documented rights."""

import itertools
import json

import pytest
from google.oauth2.credentials import Credentials

from moorings_cloud.engine.rate_limit import RateLimiter
from moorings_cloud.gce import storage_api
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed
from moorings_core.ports.buckets import BucketUnavailable
from moorings_core.ports.errors import MooringsError
from moorings_labs.clouds.gce import EDITOR, OWNER

from .platforms import aws, gce, platform, workstation  # noqa: F401

# ruff: noqa: F811
pytestmark = pytest.mark.slow


def test_backups_and_disks_outlive_the_cluster_until_its_data_is_deleted(platform):
    platform.add_disk(platform.create("shop-two")[0].uid)
    platform.delete("shop-two")
    before = platform.double.state()
    cloud, bucket = platform.create()
    platform.add_disk(cloud.uid)
    platform.back_up(cloud, b"\xff keys")
    with platform.acting_as(None), pytest.raises(MooringsError, match=r"storage\.objects\.list|s3:ListBucket"):
        platform.target(bucket.url).names()

    assert f"bucket {bucket.url}" in platform.delete().partition("remain")[2]
    platform.double.restore(platform.double.dump())
    assert platform.newest() == b"\xff keys"
    assert platform.delete(data=True).endswith("nothing of the cluster is left in the cloud")
    assert platform.double.state() == before
    with pytest.raises(Refused, match="name a BACKUP"):
        platform.newest()


def test_a_successor_neither_passes_for_the_lost_cluster_nor_deletes_its_backups(platform):
    lost, bucket = platform.create()
    platform.back_up(lost, b"good")
    platform.delete()
    platform.back_up(platform.create()[0], b"empty")
    with pytest.raises(Refused, match="several clusters") as refusal:
        platform.newest()
    assert {platform.newest(url) for url in str(refusal.value).split()[-2:]} == {b"good", b"empty"}
    assert f"has left {bucket.url}" in platform.delete(data=True)
    assert platform.newest() == b"good"


def test_without_rights_to_buckets_all_else_works(platform):
    before = platform.double.state()
    platform.deny_buckets()
    cloud, bucket = platform.create()
    assert not bucket.url and "--role creator" in bucket.obstacle
    platform.add_disk(cloud.uid)
    platform.delete()
    platform.delete(data=True)
    assert platform.double.state() == before


class Killed(BaseException):
    pass


def survives(action, calls):
    """Run an action, and kill it when it has made so many calls."""
    counter = itertools.count()
    original = RateLimiter.call

    def call(*arguments, **options):
        if next(counter) == calls:
            raise Killed
        return original(*arguments, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(RateLimiter, "call", call)
        try:
            action()
        except Killed:
            return False
    return True


def test_a_kill_at_any_call_is_made_good_by_a_repetition(platform):
    cloud, _ = platform.create()
    complete = platform.double.state()
    for calls in itertools.count():
        platform.back_up(cloud, b"keys")
        deleted = survives(cloud.buckets.delete, calls)
        cloud.buckets.delete()
        assert not cloud.buckets.listed()
        created = survives(cloud.buckets.ensure, calls)
        cloud.buckets.ensure()
        assert platform.double.state() == complete
        if deleted and created:
            break
    assert calls >= 4


def test_a_bucket_of_gce_is_closed_to_viewers_and_lists_all_pages(gce):
    gce.double.faults.propagation_calls = 2
    cloud, bucket = gce.create()
    policies = json.dumps(gce.double.cloud.iam.policies)
    assert "projectOwner" in policies and "projectViewer" not in policies and "projectEditor" not in policies
    names = [f"{number:02} ?#" for number in range(25)]
    with gce.acting_as(cloud):
        target = gce.target(f"{bucket.url}/a b/")
        for name in (*names, "deeper/file"):
            target.put(name, name.encode())
        for _ in range(2):
            target.delete(names[0])
        assert (target.names(), target.get(names[1])) == (names[1:], names[1].encode())


def test_a_name_that_another_project_has_taken_is_neither_used_nor_deleted(gce):
    cloud, _ = gce.create()
    with gce.double.other_project("others") as others:
        others.cloud.buckets, gce.double.cloud.buckets = gce.double.cloud.buckets, {}
        with pytest.raises(BucketUnavailable, match="belongs to another project"):
            cloud.buckets.ensure()
        gce.delete(data=True)
        assert len(others.cloud.buckets) == 1


def test_disks_of_an_unknown_cluster_are_left_with_the_command_that_deletes_them(gce):
    gce.add_disk(gce.create("running")[0].uid)
    gce.add_disk("earlier")
    before = gce.double.state()
    with pytest.raises(StepFailed, match=r"run:\n  moorings cloud sweep --config cloud.yaml --cluster earlier --delete --delete-disks$"):
        gce.delete(data=True)
    assert gce.double.state() == before


def test_an_editor_who_creates_the_bucket_can_use_it_even_after_an_owner_has_applied(gce, capsys):
    email = f"servers@{gce.double.project}.iam.gserviceaccount.com"
    gce.double.cloud.iam.accounts[email] = {"email": email}
    gce.parameters = {"serviceAccount": email}
    gce.double.caller = EDITOR
    cloud, _ = gce.create()
    assert "editors can read" in capsys.readouterr().err
    gce.back_up(cloud, b"keys")
    gce.double.caller = OWNER
    cloud.buckets.ensure()
    gce.double.caller = EDITOR
    assert gce.newest() == b"keys"
    assert gce.delete(data=True).endswith("nothing of the cluster is left in the cloud")


def test_an_owners_bucket_is_closed_to_editors(gce):
    gce.double.caller = OWNER
    _, bucket = gce.create()
    assert gce.target(bucket.url).names() == []
    gce.double.caller = EDITOR
    with pytest.raises(MooringsError, match=r"storage\.objects\.list"):
        gce.target(bucket.url).names()


def test_a_login_with_an_old_project_bills_the_clusters_project_and_a_server_names_none(gce, monkeypatch):
    monkeypatch.setattr(storage_api, "load_credentials", lambda *_: Credentials("token", quota_project_id="closed-project"))
    cloud, bucket = gce.create()
    assert gce.target(bucket.url).names() == []
    monkeypatch.setattr(storage_api, "load_credentials", lambda *_: Credentials("token"))
    gce.back_up(cloud, b"keys")


def test_versions_and_delete_markers_go_with_the_bucket(aws):
    cloud, bucket = aws.create()
    s3 = aws.double.client("s3")
    name = bucket.url.removeprefix("s3://")
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    for content in (b"first", b"second"):
        aws.back_up(cloud, content)
    assert aws.delete(data=True).endswith("nothing of the cluster is left in the cloud")
    assert s3.list_buckets()["Buckets"] == []
