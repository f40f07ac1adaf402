"""A lab with lvm, encryption and nfs, used with kubectl: a claim moves through all of them while its pod writes."""

import os
import tempfile
import time
from pathlib import Path

import pytest

from moorings_labs.cluster import Cluster, run
from moorings_labs.pytest_plugin import MOORINGS
from tests.e2e.moves.writers import Writers

from .host import PASSPHRASE, mappings

pytestmark = pytest.mark.lab
CLUSTER = """
storage:
- {name: fast, backend: lvm, parameters: {volumeGroup: data, encrypted: true, poolSize: 512Mi}}
- {name: thin, backend: lvm, parameters: {volumeGroup: data, thin: true}}
- {name: shared, backend: nfs, parameters: {server: 198.19.250.254, path: /}}
lab:
  subnet: 198.19.250.0/24
  nodes:
  - {name: server, roles: [server]}
  - {name: node-1}
"""
"""The NFS server is this machine, which a closed lab reaches at .254"""
SECONDS = 600
POLL_SECONDS = 5
"""The usual ten polls per second would keep the emulated server busy"""


class PatientCluster(Cluster):
    def wait_for(self, what, look, timeout=0):
        def look_and_pause():
            result = look()
            if not result:
                time.sleep(POLL_SECONDS)
            return result

        return super().wait_for(what, look_and_pause, SECONDS)


class SlowWriters(Writers):
    def _manifest(self, *arguments):
        return super()._manifest(*arguments).replace("30000", "2000000")  # each record takes three emulated processes


@pytest.fixture
def lab(lvm_installed, export, monkeypatch):
    with tempfile.TemporaryDirectory() as root:
        monkeypatch.setenv("MOORINGS_LAB_ROOT", root)
        name = f"lvm{os.getpid()}"
        try:
            run(
                [*MOORINGS, "up", "-f", "-", "--name", name, "--no-merge", "--retain", f"--wait={SECONDS}"],
                stdin=CLUSTER,
                timeout=2 * SECONDS,
            )
            yield PatientCluster(name)
        finally:
            for log in Path(root).glob("*/nodes/*/logs/agent.log"):
                print(log.read_text()[-3000:])
            run([*MOORINGS, "down", name], timeout=SECONDS)
    assert mappings() == []
    assert not any(root in file.read_text() for file in Path("/sys/block").glob("loop*/loop/backing_file"))


def has_event(lab, text):
    return any(text in event["message"] for event in lab.get("events", "-A")["items"])


@pytest.mark.timeout(3 * SECONDS)
def test_a_claim_waits_for_its_key_moves_through_all_backends_and_a_filling_pool_is_reported(lab):
    db = SlowWriters(lab, "default")
    lab.apply(db._manifest("fast", 1, "ReadWriteOnce", False, "", 0, "16Mi"))
    command = "kubectl create secret generic volume-encryption -n kube-system --from-file=encryptionPassphrase=FILE"
    lab.wait_for("the advice", lambda: has_event(lab, command))
    lab.kubectl(*command.replace("FILE", "/dev/stdin").split()[1:], stdin=f"{PASSPHRASE}\n")
    db.goes_on()
    assert any(name.startswith("moorings-luks-") for name in mappings())
    for storage_class, backend in (("shared", "nfs"), ("thin", "lvm"), ("fast", "lvm")):
        lab.moorings("volume", "move", "data-db-0", "--class", storage_class, timeout=SECONDS)
        assert (db.backend(), db.volume()["spec"]["storageClassName"]) == (backend, storage_class)
        print("moved to", storage_class)
    assert db.has_every_record()
    logs = list(lab.kubeconfig.parent.glob("nodes/*/logs/*.log"))
    assert logs
    assert not any(PASSPHRASE.encode() in path.read_bytes() for path in logs)

    (pool,) = (name.removesuffix("-tpool").replace("-", "/") for name in mappings() if name.endswith("-tpool"))
    lab.node("node-1", "env", "DM_DISABLE_UDEV=1", "lvcreate", "--thin", "--virtualsize=512m", "--name=filler", pool, timeout=SECONDS)
    lab.node(
        "node-1",
        "dd",
        "if=/dev/zero",
        f"of={Path('/dev', pool).with_name('filler')}",
        "bs=1M",
        "count=330",
        "oflag=direct",
        timeout=SECONDS,
    )
    lab.wait_for("the warning", lambda: has_event(lab, "of its data space"))
    assert "lvextend" in lab.moorings("cluster", "status", check=False, timeout=SECONDS).stdout
