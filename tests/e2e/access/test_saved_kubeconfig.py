"""Status and report with a workstation's kubeconfig, when something else is broken."""

import asyncio
import base64

import pytest
import yaml

from moorings_core.base import atomic_files
from moorings_core.base.pki.authority import Authority
from moorings_core.client.admin_client import with_client
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.local_files import LocalFiles
from moorings_core.clusters.report import collection
from moorings_core.health.cluster_status import cluster_status
from tests.support.report_archive import files_of

pytestmark = pytest.mark.slow
WITHOUT_SSH = """
metadata: {name: shop}
machines:
  ssh: {port: 1, configFile: /dev/null}
  hosts: [{address: 127.0.0.1, roles: [server, node]}]
"""


def test_a_report_has_the_api_although_ssh_fails(server, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    atomic_files.write(LocalFiles("shop", "0123abcd").kubeconfig, (server.data / "pki/admin.kubeconfig").read_bytes())
    asyncio.run(collection.of_machines(ClusterFile.load(tmp_path / "shop.yaml", WITHOUT_SSH))).write(tmp_path / "report")
    files = files_of(tmp_path / "report")
    assert "host 127.0.0.1" in files["gaps.txt"]
    assert "name: kubernetes" in files["objects/services.yaml"]


def test_another_ca_is_not_blamed_on_the_server(server, tmp_path):
    kubeconfig = yaml.safe_load((server.data / "pki/admin.kubeconfig").read_text())
    kubeconfig["clusters"][0]["cluster"]["certificate-authority-data"] = base64.b64encode(Authority.create("old").cert_pem).decode()
    (tmp_path / "old").write_text(yaml.safe_dump(kubeconfig))
    (finding,) = [each for each in with_client(tmp_path / "old", cluster_status) if each.is_error]
    assert "use its new kubeconfig" in finding.advice
