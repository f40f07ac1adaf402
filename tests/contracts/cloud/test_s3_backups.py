"""S3 as the target of backups, with boto3 and moto."""

import boto3
import pytest
from moto.server import ThreadedMotoServer

from moorings_cloud.aws.client import make_client
from moorings_core.clusters.store_backups.scheduled_backup import target_of
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.errors import MooringsError


@pytest.fixture
def s3(monkeypatch):
    for name, value in (("ACCESS_KEY_ID", "test"), ("SECRET_ACCESS_KEY", "test"), ("DEFAULT_REGION", "us-east-1")):
        monkeypatch.setenv(f"AWS_{name}", value)
    server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    server.start()
    yield boto3.session.Session().client("s3", endpoint_url=f"http://127.0.0.1:{server.get_host_and_port()[1]}")
    server.stop()


@pytest.mark.parametrize(("bucket", "path", "key"), [("one", "", "a"), ("two", "/prod/", "prod/a"), ("three", "/a b/c", "a b/c/a")])
def test_files_are_the_objects_directly_below_the_prefix_on_all_pages(s3, monkeypatch, bucket, path, key):
    monkeypatch.setenv("MOTO_S3_DEFAULT_MAX_KEYS", "2")
    s3.create_bucket(Bucket=bucket)
    for other in ("production/x", f"{key}/below"):
        s3.put_object(Bucket=bucket, Key=other, Body=b"")
    target = target_of(BackupsConfig(f"s3://{bucket}{path}", endpoint=s3.meta.endpoint_url))
    assert target.names() == []
    for name in "abcde":
        target.put(name, name.encode())
    for _ in range(2):
        target.delete("c")
    assert (target.names(), target.get("b"), s3.get_object(Bucket=bucket, Key=key)["Body"].read()) == (list("abde"), b"b", b"a")


def test_a_bucket_that_does_not_exist_is_said(s3):
    with pytest.raises(MooringsError, match="NoSuchBucket"):
        target_of(BackupsConfig("s3://missing", endpoint=s3.meta.endpoint_url)).names()


def test_another_s3_server_gets_no_optional_checksums(s3):
    s3.create_bucket(Bucket="plain")
    client = make_client("s3", "", s3.meta.endpoint_url)
    headers = []
    client.meta.events.register("before-send", lambda request, **_: headers.extend(request.headers))
    client.put_object(Bucket="plain", Key="a", Body=b"a")
    assert client.get_object(Bucket="plain", Key="a")["Body"].read() == b"a"
    assert headers and not [name for name in headers if "checksum" in name.lower()]
