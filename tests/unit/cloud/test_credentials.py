"""Credentials come from where the SDKs look for them, for load balancers as for disks."""

from __future__ import annotations

import json
import subprocess
import sys

import google.auth
import pytest
from google.auth.exceptions import DefaultCredentialsError

from moorings_cloud.aws import disks as aws_disks
from moorings_cloud.aws.client import Api as AwsApi
from moorings_cloud.engine.errors import AccessDenied
from moorings_cloud.gce import disks as gce_disks
from moorings_cloud.gce.api import PLAIN_HTTP
from moorings_cloud.gce.api import Api as GceApi
from moorings_cloud.gce.settings import read_settings
from moorings_core.ports.disks import DiskError

pytestmark = pytest.mark.slow  # Google's client takes seconds to import
USER = {"type": "authorized_user", "client_id": "i", "client_secret": "s"}
PROJECT = {"project": "test-project", "region": "europe-west4"}


@pytest.fixture
def key(tmp_path):
    """Return a function that writes a file with credentials."""

    def write(name, **fields):
        (tmp_path / name).write_text(json.dumps(fields))
        return str(tmp_path / name)

    return write


def token(**parameters):
    """Return which credentials Google's client gets."""
    api = GceApi(read_settings(PROJECT | parameters))
    with api._client("disks") as client, api._client(PLAIN_HTTP) as session:
        assert client.transport._credentials is session.credentials
        return session.credentials.refresh_token


def test_google_s_client_takes_application_default_credentials_or_a_file_that_is_named(key, monkeypatch):
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", key("default.json", **USER, refresh_token="default"))
    assert token() == "default"
    assert token(credentialsFile=key("named.json", **USER, refresh_token="named")) == "named"


def test_google_credentials_that_are_wrong_or_missing_are_no_access(key, monkeypatch):
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", key("broken.json"))
    with pytest.raises(AccessDenied, match=r"broken\.json"):
        GceApi(read_settings(PROJECT)).get("regions", region="europe-west4")

    def none(**_):  # the real search would go on to the machine's metadata service
        raise DefaultCredentialsError("none found")

    monkeypatch.setattr(google.auth, "default", none)
    with pytest.raises(DiskError, match="none found"):
        gce_disks.create(PROJECT).list("", 0)
    with pytest.raises(DiskError, match="project"):
        gce_disks.create({})


def test_aws_client_looks_where_boto3_does_the_machine_s_role_included():
    providers = AwsApi("eu-west-1")._client("ec2")._request_signer._credentials
    assert providers.method == "env"


def test_aws_credentials_that_are_missing_are_no_access(monkeypatch):
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.delenv(name)
    with pytest.raises(DiskError, match="credentials"):  # the guard has switched the metadata service off
        aws_disks.create({"region": "eu-west-1", "endpoint": "http://127.0.0.1:1"}).list("", 0)


def test_disks_settle_whether_the_metadata_service_is_asked_before_google_s_client_reads_it(tmp_path, monkeypatch):
    program = f"""
import pathlib
from moorings_cloud.engine import metadata_service
metadata_service.FIRMWARE = pathlib.Path({str(tmp_path)!r})  # no machine of a cloud
from moorings_cloud.gce import disks
disks.create({{"project": "test-project", "endpoint": "http://127.0.0.1:1"}})
from google.auth.compute_engine import _metadata
print(_metadata._NO_GCE_CHECK)
"""
    monkeypatch.delenv("NO_GCE_CHECK")
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout == "True\n"
