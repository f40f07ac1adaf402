"""`moorings cluster report` on a lab with planted secrets, as its node and then its server are lost."""

import json

import pytest

from moorings_core.base import release
from moorings_labs.lab import find_lab
from tests.e2e.lab.pods_support import config_map, container, pod, secret
from tests.support.report_archive import files_of

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(240)]
FILE = "# PLANTED-comment\nstorage: []\nlab: {nodes: [{name: server, roles: [server]}, {count: 1}]}"


def report(lab, path):
    assert lab.moorings("cluster", "report", "--out", str(path)).stdout.strip() == str(path)
    assert path.stat().st_mode & 0o777 == 0o600
    files = files_of(path)
    assert [name for name, text in files.items() if "PLANTED" in text or "PRIVATE KEY" in text] == []
    assert release.VERSION in files["versions.yaml"]
    assert files["hosts/server/server.log"]
    return files


def test_a_report_has_no_secrets_and_needs_neither_nodes_nor_the_api(make_lab, tmp_path):
    lab = make_lab(FILE)
    main = container(script="echo PLANTED-output; exec sleep 3600", env=[{"name": "API_KEY", "value": "PLANTED-variable"}])
    for obj in (secret("db", word="PLANTED-word"), config_map("db", word="PLANTED-setting"), pod("shop", main)):
        lab.kubectl("apply", "-f", "-", stdin=json.dumps(obj))
    lab.wait_ready("shop")
    log = find_lab(lab.name).layout.node_root("node-1") / "logs/driver.log"
    log.write_text("refused PLANTED-word and PLANTED-variable\n")
    lab.moorings("node", "poweroff", "node-1")
    lab.kubectl("wait", "--for=condition=Ready=Unknown", "node/node-1", "--timeout=80s")

    files = report(lab, tmp_path / "first.tar.gz")
    assert files["hosts/node-1/driver.log"] == "refused (redacted) and (redacted)\n"
    assert "node-1" in files["status.yaml"]
    assert "API_KEY" in files["objects/pods.yaml"]
    assert files["gaps.txt"] == ""
    assert "exists" in lab.moorings("cluster", "report", "--out", str(tmp_path / "first.tar.gz"), check=False).stderr

    log.write_text("refused password=PLANTED-word\n")
    lab.moorings("node", "poweroff", "server")
    files = report(lab, tmp_path / "second.tar.gz")
    assert "the API: " in files["gaps.txt"]
    assert "the Secrets could not be read" in files["gaps.txt"]
