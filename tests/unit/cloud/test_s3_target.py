"""The S3 target of scheduled backups, against botocore's model of the API."""

import pytest
from botocore.stub import Stubber

from moorings_cloud.aws import backups
from moorings_core.ports.cluster import BackupsConfig


@pytest.mark.slow
def test_names_come_from_all_pages(monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "id")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "key")
    target = backups.S3Target(BackupsConfig("s3://bucket/shop", endpoint="http://127.0.0.1:1"), "eu-central-1")
    request = {"Bucket": "bucket", "Prefix": "shop/", "Delimiter": "/"}
    with Stubber(target._client) as s3:
        s3.add_response(
            "list_objects_v2", {"Contents": [{"Key": "shop/a", "Size": 1}], "IsTruncated": True, "NextContinuationToken": "2"}, request
        )
        s3.add_response(
            "list_objects_v2", {"Contents": [{"Key": "shop/b", "Size": 1}], "IsTruncated": False}, request | {"ContinuationToken": "2"}
        )
        assert target.names() == ["a", "b"]
