"""PostgreSQL under pgbench loses its node in each way, and keeps every transaction that a client saw committed."""

import json
import platform
import re
import subprocess

import pytest

from moorings_labs.image.image_archive import write_archive
from tests.upstream.clients.charts.postgres_image import HOME, PACKAGES, image

from .losses import LOSSES, PATIENCE, lose, stateful_set, wait_until_recovered

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(1200)]
IMAGE = "moorings.dev/postgresql:1"
CLIENTS = 2
START = """
[ -e /data/ready ] || { rm -rf /data/db && initdb --data-checksums -A trust /data/db && touch /data/ready && sync /data; } || exit
echo 'host all all all trust' > /data/db/pg_hba.conf
rm -f /data/db/postmaster.pid
exec postgres -D /data/db -c listen_addresses=* -c unix_socket_directories= -c shared_buffers=16MB -c max_wal_size=48MB -c min_wal_size=32MB
"""
SERVER = {"name": "main", "image": IMAGE, "command": ["sh", "-c", START], "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
POD = "hostNetwork: true\n      securityContext: {runAsUser: 26, runAsGroup: 26, fsGroup: 26, fsGroupChangePolicy: OnRootMismatch}"
SUMS = "select (select count(*) from pgbench_history), (select sum(delta) from pgbench_history), sum(abalance) from pgbench_accounts"
ENVIRONMENT = {"LD_LIBRARY_PATH": f"{PACKAGES}/usr/lib/{platform.machine()}-linux-gnu"}


def client(program, address, *words):
    """Keep-alives end a connection to a node that has lost it."""
    return [
        str(PACKAGES / HOME / "bin" / program),
        *words,
        f"host={address} user=postgres connect_timeout=5 keepalives_idle=2 keepalives_interval=2",
    ]


def run(command):
    return subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, check=False, timeout=PATIENCE)


def test_postgresql_keeps_its_commits(lab, namespace, tmp_path):
    write_archive(tmp_path / "image.tar", image(IMAGE, tmp_path))
    lab.moorings("image", "load", str(tmp_path / "image.tar"), timeout=300)
    lab.apply(stateful_set(json.dumps(SERVER), POD), namespace)

    def serving(other_than=""):
        pod = lab.get("pod", "db-0", "-n", namespace)
        node, address = pod["spec"].get("nodeName"), pod["status"].get("podIP")
        return node != other_than and address and run(client("psql", address, "-c", "select")).returncode == 0 and (node, address)

    def sums():
        return [int(word or 0) for word in run(client("psql", address, "-Atc", SUMS)).stdout.strip().split("|")]

    node, address = lab.wait_for("PostgreSQL serves", serving, PATIENCE)
    assert run(client("pgbench", address, "-i", "-q")).returncode == 0
    for how in LOSSES:
        before = sums()[0]
        command = client("pgbench", address, "-n", "-c", str(CLIENTS), "-R", "50", "-T", "600")
        with subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as pgbench:
            try:
                lab.wait_for("it commits", lambda before=before: sums()[0] > before + 100, PATIENCE)
                lost = node
                with lose(lab, lost, how):
                    node, address = lab.wait_for("it serves elsewhere", lambda lost=lost: serving(lost), PATIENCE)
                report = pgbench.communicate(timeout=PATIENCE)[0]
            finally:
                pgbench.kill()
        wait_until_recovered(lab, lost)
        acknowledged = int(re.search(r"actually processed: (\d+)", report)[1])
        count, deltas, balances = sums()
        print(f"{how}: pgbench saw {acknowledged} commits, the database has {count - before}")
        assert acknowledged <= count - before <= acknowledged + CLIENTS
        assert deltas == balances
    checked = run(client("pg_amcheck", address, "--install-missing", "--heapallindexed"))
    assert checked.returncode == 0, checked.stdout + checked.stderr
