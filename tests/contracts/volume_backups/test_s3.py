"""S3 behind a private certificate authority, and what restic's failures there are called."""

import os
import subprocess

import pytest

from tests.e2e.backups.s3 import s3_double

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(300), pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
SELF_SIGNED = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 -addext subjectAltName=IP:127.0.0.1"


@pytest.fixture(scope="module")
def service(tmp_path_factory):
    directory = tmp_path_factory.mktemp("s3")
    subprocess.run([*SELF_SIGNED.split(), "-out", "crt", "-keyout", "key"], cwd=directory, check=True, capture_output=True)
    with s3_double(directory / "crt", directory / "key") as url:
        yield {"endpoint": url, "authority": (directory / "crt").read_text(), "access_key": "testing", "secret_key": "testing"}


@pytest.fixture
def jobs(jobs, service):
    jobs.repository |= service | {"url": "s3://bucket/token-store"}
    return jobs


def test_a_private_authority_is_trusted_as_windows_saves_it(jobs, source, target):
    jobs.repository["authority"] = jobs.repository["authority"].replace("\n", "\r\n").strip()
    (source / "file").write_text("text")
    assert jobs.restore(jobs.back_up(source), target).get("done")
    assert (target / "file").read_text() == "text"


@pytest.mark.parametrize(
    ("change", "reason", "words"),
    [
        ({"authority": ""}, "RepositoryUnreachable", "--ca-file"),
        ({"authority": "no certificate"}, "SecretInvalid", "ca.crt"),
        ({"access_key": "revoked"}, "AccessDenied", "does not exist in our records"),
        ({"access_key": "revoked", "region": "eu-west-1"}, "AccessDenied", "refuses access"),
        ({"url": "s3://misspelt/db"}, "RepositoryNotFound", "bucket does not exist"),
        ({"endpoint": "https://127.0.0.1:1", "region": "eu-west-1"}, "RepositoryUnreachable", "connection refused"),
    ],
)
def test_failures_name_their_cause(jobs, source, change, reason, words):
    jobs.repository |= change
    result = jobs.try_backup(source)
    assert (result.get("reason"), words in result.get("error", "")) == (reason, True), result
    assert "retrying" not in result["error"]
