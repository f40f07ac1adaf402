"""PostgreSQL with data and WAL on two claims is backed up under pgbench, and each restored set is consistent.

MOORINGS_BACKUP_ROUNDS=20 repeats backup and restore. With -s, the test prints the writer's longest pause.
"""

import json
import os
import subprocess
from contextlib import contextmanager
from itertools import pairwise

import pytest

from moorings_labs.image.image_archive import write_archive
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab.test_storage import claim
from tests.upstream.clients.charts.postgres_image import image

from .losses import PATIENCE
from .test_postgresql import ENVIRONMENT, IMAGE, client, run

ROUNDS = int(os.environ.get("MOORINGS_BACKUP_ROUNDS", "1"))
pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(300 + 240 * ROUNDS)]
CLUSTER = "{{storage: [{{name: disks, default: true, {}}}], lab: {{profile: default, nodes: [{{name: one, roles: [server, node]}}]}}}}"
BACKENDS = {
    "image-ext4": ("backend: image, parameters: {poolFsType: ext4, poolSize: 2Gi}", "while the pods were paused"),
    "image-xfs": ("backend: image, parameters: {poolFsType: xfs, poolSize: 2Gi}", "from a group snapshot"),
    "btrfs": ("backend: btrfs, parameters: {poolSize: 2Gi}", "from a group snapshot"),
    "ceph": ("backend: ceph", "from a group snapshot"),
}
CREATE = """initdb --no-sync --data-checksums --wal-segsize=1 -A trust -X /wal/db /data/db
echo 'host all all all trust' > /data/db/pg_hba.conf; sync -f /data /wal"""
# So little WAL keeps checkpoints running, which is what breaks a backup that is not of one instant.
SIZES = "-c shared_buffers=8MB -c max_wal_size=8MB -c min_wal_size=2MB"
SERVE = f"exec postgres -D /data/db -c listen_addresses=* -c unix_socket_directories= {SIZES}"
SUMS = """select count(*), sum(delta), (select sum(abalance) from pgbench_accounts), (select sum(tbalance) from pgbench_tellers),
(select sum(bbalance) from pgbench_branches) from pgbench_history"""
DISCONNECT = "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'pgbench'"


@pytest.fixture(scope="module")
def archive(tmp_path_factory):
    directory = tmp_path_factory.mktemp("image")
    write_archive(directory / "image.tar", image(IMAGE, directory))
    return directory / "image.tar"


def start(lab, namespace, port, preparation):
    """Run PostgreSQL on the claims `data` and `wal`, and return its address for `client`."""
    command = ["sh", "-ec", f"{preparation}; {SERVE} -c recovery_init_sync_method=syncfs -p {port}"]
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in ("data", "wal")]
    spec = {
        "hostNetwork": True,
        "restartPolicy": "Never",
        "terminationGracePeriodSeconds": 1,
        "securityContext": {"runAsUser": 26, "runAsGroup": 26, "fsGroup": 26, "fsGroupChangePolicy": "OnRootMismatch"},
        "containers": [{"name": "main", "image": IMAGE, "command": command, "volumeMounts": mounts}],
        "volumes": [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in ("data", "wal")],
    }
    lab.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db"}, "spec": spec}), namespace)

    def serving():
        status = lab.get("pod", "db", "-n", namespace)["status"]
        assert status["phase"] != "Failed", lab.kubectl("logs", "db", "-n", namespace).stdout
        address = status.get("podIP") and f"{status['podIP']} port={port}"
        return address and run(client("psql", address, "-c", "select")).returncode == 0 and address

    return lab.wait_for("PostgreSQL serves", serving, PATIENCE)


def sums(address):
    return [int(word or 0) for word in run(client("psql", address, "-Atc", SUMS)).stdout.strip().split("|")]


@contextmanager
def under_load(lab, address, log):
    """Run pgbench from before the block until after it, and yield the number of commits before the block."""

    def commit_some():
        before = sums(address)[0]
        lab.wait_for("pgbench commits", lambda: sums(address)[0] > before + 20, PATIENCE)
        return before + 20

    command = client("pgbench", address, "-n", "-c", "2", "-R", "100", "-T", "600", "-l", f"--log-prefix={log}")
    with subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as pgbench:
        try:
            yield commit_some()
            commit_some()
            run(client("psql", address, "-c", DISCONNECT))  # after a signal, pgbench would not write the end of its log
            pgbench.wait(PATIENCE)
        finally:
            pgbench.kill()


def longest_pause(log):
    """Return the longest time between two commits. Source: pgbench(1), "Per-Transaction Logging"."""
    (file,) = log.parent.glob(f"{log.name}.*")
    ends = sorted(int(fields[4]) + int(fields[5]) / 1e6 for fields in map(str.split, file.read_text().splitlines()))
    return max(later - earlier for earlier, later in pairwise(ends))


@pytest.mark.parametrize("backend", BACKENDS)
def test_every_backup_under_load_restores_consistently(backend, archive, tmp_path, monkeypatch, request):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    storage, method = BACKENDS[backend]
    with temporary_lab(CLUSTER.format(storage), request) as lab:
        lab.moorings("image", "load", str(archive), timeout=300)
        for namespace in ("shop", "copy"):
            lab.create_namespace(namespace)
        lab.apply(claim("data", "128Mi") + claim("wal", "96Mi"), "shop")
        original = start(lab, "shop", 5432, CREATE)
        assert run(client("pgbench", original, "-i", "-q")).returncode == 0
        pauses = []
        for number in range(1, ROUNDS + 1):
            log = tmp_path / f"round-{number}"
            with under_load(lab, original, log) as committed:
                taken = lab.moorings("volume", "backup", "-n", "shop", "--pod", "db", "--to", str(tmp_path / "repository"), timeout=240)
            assert method in taken.stderr
            pauses.append(longest_pause(log))

            lab.kubectl("delete", "pods,pvc", "--all", "-n", "copy", timeout=120)
            lab.moorings("volume", "restore", "-n", "copy", "--from-namespace", "shop", "--latest", timeout=240)
            restored = start(lab, "copy", 5433, "rm /data/db/postmaster.pid")
            count, *balances = sums(restored)
            assert count >= committed
            assert len(set(balances)) == 1, balances
            checked = run(client("pg_amcheck", restored, "--install-missing", "--heapallindexed"))
            assert checked.returncode == 0, checked.stdout + checked.stderr
            lab.kubectl("delete", "pods,pvc", "--all", "-n", "copy", "--wait=false")
            print(f"{backend}: round {number} is consistent with {count} commits; the writer paused for {pauses[-1]:.2f} s")
        print(f"{backend}: {ROUNDS} of {ROUNDS} consistent, taken {method}; longest pause {max(pauses):.2f} s")
