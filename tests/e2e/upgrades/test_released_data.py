"""What the released commit has written opens whole, and that commit opens it again afterwards. It runs here to write it."""

import json
import sys
from pathlib import Path

import pytest

from moorings_core.base.release import VERSION
from moorings_labs.cluster import run
from moorings_labs.lab import find_lab
from tests.e2e.access.server_process import Server
from tests.e2e.lab.pods_support import Room
from tests.faults import workloads
from tests.upgrades import release
from tests.upgrades.linked_lab import lab_of_release, restart

pytestmark = [pytest.mark.timeout(400), pytest.mark.skipif(not release.is_in_history(), reason="needs the repository's history")]
NEW = Path(sys.prefix)
LAB = """
storage: [{name: local, backend: image, default: true, parameters: {fsType: ext4}}]
lab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}
"""


def users_objects(server):
    return server.get("secrets,configmaps,serviceaccounts,services", "-n", "default")["items"]


@pytest.mark.parametrize("backend", ["sqlite", "etcd"])
def test_the_store_the_keys_and_a_backup(tmp_path, etcd, backend):
    old, server = release.install(), Server(tmp_path)
    store = {"backend": backend, "parameters": {"endpoints": [etcd.endpoint]} if backend == "etcd" else {}}
    places = ("--data", str(server.data))
    try:
        server.command = release.command(old)
        server.start(store=store)
        server.kubectl("create", "secret", "generic", "kept", "--from-literal=word=kept")
        server.kubectl("create", "serviceaccount", "robot")
        token, written = server.with_token(server.kubectl("create", "token", "robot").stdout.strip()), users_objects(server)
        run([*release.command(old), "backup", str(tmp_path / "backup"), *places, "--config", str(tmp_path / "cluster.yaml")])
        plan = run([*release.command(NEW), "upgrade", "plan", *places, "--kubeconfig", str(server.data / "pki/admin.kubeconfig")]).stdout
        assert f"0.1.0, upgrade to {VERSION}: 127.0.0.1" in plan and f"{backend} opens with this release" in plan
        refused = run([*release.command(NEW), "ca", "rotate", *places], check=False)
        assert "upgrade 127.0.0.1 first" in refused.stderr
        for number, environment in enumerate((NEW, old)):
            server.stop()
            server.command = release.command(environment)
            server.start(store=store)
            assert users_objects(server) == written
            assert "robot" in server.kubectl("auth", "whoami", config=token).stdout
            server.kubectl("create", "secret", "generic", f"later-{number}", "--from-literal=word=later")
            written = users_objects(server)
        server.stop()
        server.data, server.command = tmp_path / "restored", release.command(NEW)
        run([*server.command, "restore", str(tmp_path / "backup"), "--data", str(server.data)])
        server.start()
        assert users_objects(server) == [each for each in written if not each["metadata"]["name"].startswith("later-")]
    finally:
        server.stop()


@pytest.mark.lab
def test_a_lab_with_its_addresses_and_volumes(tmp_path):
    with lab_of_release(tmp_path, LAB) as lab:
        pods, root = Room(lab, "default"), find_lab(lab.name).layout.node_root("node-1")
        pods.apply(workloads.claim("one"), workloads.web("one", "node-1", "one", claim="one"))
        pods.ready("one")
        pods.sh("one", "echo kept > /data/word && sync /data/word /data")
        container, addresses = pods.status("one")["containerID"], {lab.pod_ip("one")}
        for name, environment, version in (("new", NEW, f".{VERSION}"), ("old", release.install(), "")):
            for node in ("server", "node-1"):
                restart(lab, tmp_path, node, environment)
            pods.apply(workloads.web(name, "node-1", name, claim="one"))
            pods.ready(name)
            assert pods.sh(name, f"cat /data/word; timeout 20 wget -qO- http://{lab.pod_ip('one')}:8080/name").split() == ["kept", "one"]
            assert lab.pod_ip(name) not in addresses and pods.status("one")["containerID"] == container
            addresses.add(lab.pod_ip(name))
            assert lab.get("node", "node-1")["status"]["nodeInfo"]["kubeletVersion"] == f"v1.37.2+moorings{version}"
            head = json.loads((root / "agent/cni/attachments.journal").read_text().splitlines()[0])
            assert head.get("format") == (1 if version else None)
        assert [file.read_text() for file in root.glob("agent/volumes/*/meta/format")] == ["1\n"]
