"""Commands that read both the API and a server's files don't judge one cluster by the files of another."""

import base64
import json
import sys

import pytest
import yaml

from moorings_labs.cluster import run


def verdicts(kubeconfig, data):
    """Return what `upgrade plan` says about the store, and the row of `cis` about files."""
    moorings = [sys.executable, "-m", "moorings_core.cli"]
    places = ["--kubeconfig", str(kubeconfig), "--data", str(data)]
    plan = run([*moorings, "upgrade", "plan", *places], check=False)
    (store,) = [line for line in plan.stdout.splitlines() if "store" in line.split()[:2]]
    assert plan.returncode == (1 if "not tried" in store else 0), plan.stdout
    rows = json.loads(run([*moorings, "cis", *places, "-o", "json"], check=False).stdout)
    (files,) = [row for row in rows if row["name"] == "file modes"]
    return store, files


@pytest.mark.slow
def test_the_files_of_another_cluster_are_not_judged(server, own_server):
    own_server.start()
    store, files = verdicts(server.data / "pki/admin.kubeconfig", own_server.data)
    assert f"not tried: {own_server.data} may be another cluster's" in store
    assert files["result"] == "SKIP"
    assert "may be another cluster's" in files["text"]


@pytest.mark.slow
def test_files_without_a_ca_are_not_judged(server, tmp_path):
    (tmp_path / "pki").mkdir()
    (tmp_path / "pki/ca.key").touch(0o600)
    store, files = verdicts(server.data / "pki/admin.kubeconfig", tmp_path)
    reason = f"{tmp_path}/pki/ca.crt can't be read: No such file or directory"
    assert reason in store
    assert files["result"] == "SKIP"
    assert reason in files["text"]


@pytest.mark.slow
def test_an_empty_ca_is_named(server, tmp_path):
    (tmp_path / "pki").mkdir()
    (tmp_path / "pki/ca.key").touch(0o600)
    (tmp_path / "pki/ca.crt").touch()
    store, files = verdicts(server.data / "pki/admin.kubeconfig", tmp_path)
    assert "ca.crt holds no certificate" in store
    assert files["result"] == "SKIP"


@pytest.mark.slow
def test_an_audit_log_without_keys_is_not_judged(server, tmp_path):
    (tmp_path / "audit").mkdir()
    (tmp_path / "audit/audit.log").touch(0o600)
    store, files = verdicts(server.data / "pki/admin.kubeconfig", tmp_path)
    assert f"not tried: {tmp_path} has no server's data" in store
    assert files["result"] == "SKIP"
    assert "may be another cluster's" in files["text"]


@pytest.mark.slow
def test_away_from_a_server_the_plan_passes_without_the_store(server):
    plan = run([sys.executable, "-m", "moorings_core.cli", "upgrade", "plan", "--kubeconfig", str(server.data / "pki/admin.kubeconfig")])
    assert "not tried" in plan.stdout


@pytest.mark.slow
def test_the_own_files_are_judged_with_a_bundle_that_windows_has_saved(server, tmp_path):
    config = yaml.safe_load((server.data / "pki/admin.kubeconfig").read_text())
    bundle = (server.data / "pki/front-proxy/ca.crt").read_bytes() + (server.data / "pki/ca.crt").read_bytes()
    config["clusters"][0]["cluster"]["certificate-authority-data"] = base64.b64encode(bundle.replace(b"\n", b"\r\n")).decode()
    (tmp_path / "config").write_text(yaml.safe_dump(config))
    store, files = verdicts(tmp_path / "config", server.data)
    assert "sqlite opens with this release" in store
    assert files["result"] == "PASS"
