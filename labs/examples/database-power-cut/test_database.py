"""SQLite on a persistent volume loses power while it commits. The pod runs the machine's Python, so that no image is pulled."""

import subprocess
import sys
from pathlib import Path

DATABASE = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 128Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: database}
spec:
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sleep, "3600"]
    volumeMounts: [{name: machine, mountPath: /machine, readOnly: true}, {name: data, mountPath: /machine/mnt}]
  volumes: [{name: machine, hostPath: {path: /}}, {name: data, persistentVolumeClaim: {claimName: data}}]
"""
PYTHON = ["chroot", "/machine", str(Path(sys.executable).resolve()), "-u", "-c"]
WRITE = """
import itertools, sqlite3, time
databases = {mode: sqlite3.connect(f"/mnt/{mode}.db", isolation_level=None) for mode in ("FULL", "OFF")}
for mode, database in databases.items():
    database.executescript(f"CREATE TABLE orders (id); PRAGMA journal_mode=WAL; PRAGMA synchronous={mode}")
for order in itertools.count(1):
    for database in databases.values():
        database.execute("INSERT INTO orders VALUES (?)", [order])
    print(order)
    time.sleep(0.05)
"""
COUNT = "import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute('SELECT count(*) FROM orders').fetchone())"


def test_only_synced_commits_survive(make_lab):
    lab = make_lab(Path(__file__).parent)
    lab.apply(DATABASE)
    lab.wait_ready("database")

    with subprocess.Popen([*lab.kubectl_command(), "exec", "database", "--", *PYTHON, WRITE], stdout=subprocess.PIPE, text=True) as client:
        try:
            acknowledged = [int(client.stdout.readline()) for _ in range(20)]
            with lab.fault("power-cut", "node-1"):
                pass  # the node starts again at the end of the block
        finally:
            client.kill()
        acknowledged += map(int, client.stdout)

    def orders(file):
        return int(lab.wait_for("the database is back", lambda: lab.exec("database", *PYTHON, COUNT, file).stdout, timeout=90))

    assert orders("/mnt/FULL.db") >= len(acknowledged)
    assert orders("/mnt/OFF.db") < len(acknowledged), "nothing was lost: is another program syncing this machine's disks?"
