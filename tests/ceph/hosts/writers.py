"""PostgreSQL under pgbench, and a volume that two pods share. Both remember on this machine what was acknowledged."""

import json
import re
import shlex
import threading
import time

from moorings_labs.image.image_archive import write_archive
from tests.ceph.labs.test_postgresql import CLIENTS, ENVIRONMENT, IMAGE, SERVER
from tests.upstream.clients.charts.postgres_image import HOME, PACKAGES, image

from .site import HOSTS, IDLE, PATIENCE

NODE_PORT = 30432
DATABASE = f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec:
      terminationGracePeriodSeconds: 5
      securityContext: {{runAsUser: 26, runAsGroup: 26, fsGroup: 26, fsGroupChangePolicy: OnRootMismatch}}
      containers: [{json.dumps(SERVER | {"readinessProbe": {"tcpSocket": {"port": 5432}, "periodSeconds": 1}})}]
  volumeClaimTemplates: [{{metadata: {{name: data}}, spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 512Mi}}}}}}}}]
---
apiVersion: v1
kind: Service
metadata: {{name: db}}
spec: {{type: NodePort, selector: {{app: db}}, ports: [{{port: 5432, nodePort: {NODE_PORT}}}]}}
"""
SHARERS = f"""
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: shared}}
spec: {{storageClassName: shared, accessModes: [ReadWriteMany], resources: {{requests: {{storage: 4Gi}}}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: sharers}}
spec:
  replicas: 2
  selector: {{matchLabels: {{app: sharers}}}}
  template:
    metadata: {{labels: {{app: sharers}}}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {{topologyKey: kubernetes.io/hostname, labelSelector: {{matchLabels: {{app: sharers}}}}}}
      containers:
      - {IDLE}
      volumes: [{{name: data, persistentVolumeClaim: {{claimName: shared}}}}]
"""
TRANSACTION = r"""
\set aid random(1, 100000)
\set delta random(-5000, 5000)
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;
INSERT INTO pgbench_history (tid, aid, delta, mtime) VALUES (:run, :aid, :delta, CURRENT_TIMESTAMP);
END;
"""
"""The rows of each run of pgbench have its number, so that a commit without an answer can't hide a lost one of another run"""


class Writer:
    """Calls `write` in a thread until it is stopped. `times`: when writes were acknowledged."""

    def __init__(self, hosts):
        self.hosts = hosts
        self.times = []
        self._error = None
        self._has_ended = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def start(self):
        self._thread.start()

    def stop(self):
        self._has_ended.set()
        if self._thread.is_alive():
            self._thread.join()

    def wait_for_write(self, since=None):
        """Return the seconds from a moment until a write that began after it has been acknowledged."""
        since = since or time.monotonic()

        def first():
            assert self._error is None, self._error
            return next((ended for began, ended in self.times if began > since), None)

        return self.hosts.lab.wait_for(f"{type(self).__name__} writes", first, PATIENCE) - since

    def _run(self):
        try:
            while not self._has_ended.wait(0.5):
                began = time.monotonic()
                if self.write():
                    self.times.append((began, time.monotonic()))
        except BaseException as error:
            self._error = error


class Database(Writer):
    """acknowledged: the commits that each run of pgbench has seen."""

    def __init__(self, hosts):
        super().__init__(hosts)
        self.acknowledged = []

    def create(self, directory):
        hosts = self.hosts
        write_archive(hosts.outside / "image.tar", image(IMAGE, directory))
        (hosts.outside / "transaction.sql").write_text(TRANSACTION)
        for host in HOSTS:
            hosts.on(host, "ctr --namespace k8s.io images import /mnt/outside/image.tar")
        hosts.apply(DATABASE, "statefulset/db")
        hosts.lab.wait_for("PostgreSQL serves", lambda: self._client("pgbench", "-i", "-q").returncode == 0, PATIENCE)

    def write(self):
        run = len(self.acknowledged)
        done = self._client(
            "pgbench", "-n", "-c", str(CLIENTS), "-R", "20", "-T", "2", "-D", f"run={run}", "-f", "/mnt/outside/transaction.sql"
        )
        processed = re.search(r"actually processed: (\d+)", done.stdout)
        self.acknowledged.append(int(processed[1]) if processed else 0)
        return self.acknowledged[run] > 0

    def assert_whole(self):
        acknowledged = list(self.acknowledged)
        rows = dict(map(int, line.split("|")) for line in self._query("select tid, count(*) from pgbench_history group by tid").split())
        assert {run: (count, rows.get(run, 0)) for run, count in enumerate(acknowledged) if rows.get(run, 0) < count} == {}
        assert self._query("select (select sum(delta) from pgbench_history) = sum(abalance) from pgbench_accounts").strip() == "t"
        print(f"all {sum(acknowledged)} acknowledged commits are there")

    def check_pages(self):
        checked = self._client("pg_amcheck", "--install-missing", "--heapallindexed")
        assert checked.returncode == 0, checked.stdout + checked.stderr

    def _query(self, query):
        return self.hosts.lab.wait_for("an answer", lambda: self._client("psql", "-Atc", query).stdout, PATIENCE)

    def _client(self, program, *words):
        """Connect to the NodePort of a host that runs. Keep-alives end a connection to a database that has lost power."""
        address = self.hosts.addresses[self.hosts.server]
        options = "connect_timeout=2 keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=5000"
        command = ["env", *(f"{name}={value}" for name, value in ENVIRONMENT.items()), str(PACKAGES / HOME / "bin" / program), *words]
        return self.hosts.on("client", shlex.join([*command, f"host={address} port={NODE_PORT} user=postgres {options}"]), check=False)


class SharedVolume(Writer):
    """The pods take turns to write a file. acknowledged: the numbers of those that were synced."""

    def __init__(self, hosts):
        super().__init__(hosts)
        self.acknowledged = set()
        self._number = 0

    def create(self):
        self.hosts.apply(SHARERS, "deployment/sharers")

    def write(self):
        self._number += 1
        number = self._number
        pods = self.pods()
        done = pods and self.shell(
            pods[number % len(pods)], f"echo {number} > /data/note-{number}; sync /data/note-{number} /data; echo synced"
        )
        if done == "synced":
            self.acknowledged.add(number)
        return done == "synced"

    def assert_whole(self):
        acknowledged = set(self.acknowledged)
        self.hosts.kubectl(f"rollout status deployment/sharers --timeout={PATIENCE}s")
        pods = self.hosts.lab.wait_for("two pods", lambda: len(found := self.pods()) == 2 and found, PATIENCE)
        for pod in pods:
            notes = self.hosts.lab.wait_for(f"{pod} reads", lambda pod=pod: self.shell(pod, "cat /data/note-*", 120), PATIENCE)
            assert acknowledged - set(map(int, notes.split())) == set()
        print(f"both pods read all {len(acknowledged)} acknowledged files")

    def pods(self):
        return self._kubectl("get pods -l app=sharers --field-selector status.phase=Running -o name", 10).split()

    def shell(self, pod, script, seconds=15):
        return self._kubectl(f"exec {pod} -- sh -ec {shlex.quote(script)}", seconds).strip()

    def _kubectl(self, words, seconds):
        done = self.hosts.own_kubectl(words, seconds)
        return done.stdout if done.returncode == 0 else ""
