"""PostgreSQL is backed up under pgbench, loses all its machines, and comes back on another platform: from metal to GCE, and back.

MOORINGS_DRILL_SCALE is pgbench's scale, with 15 MB for each unit. With -s, the test prints the times of recovery, `create` and restic.
"""

import json
import os
import platform
import subprocess
import time

import pytest

from moorings_core.volumes.copier.backups import restic
from tests.upstream.clients.charts.postgres_image import HOME, PACKAGES

from .sites import PATIENCE, REPOSITORY, Site, shipped_file

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(2400)]
SCALE = int(os.environ.get("MOORINGS_DRILL_SCALE", "1"))
# New machines have no registry, so the pod takes the programs from its host.
PROGRAMS = {
    "postgresql": (PACKAGES, "/opt/postgresql"),
    "libraries": ("/usr/lib", "/lib"),
    "loader": ("/lib64" if os.path.exists("/lib64") else "/usr/lib", "/lib64"),
    "zones": ("/usr/share/zoneinfo", "/usr/share/zoneinfo"),
    "users": ("/etc/passwd", "/etc/passwd"),
}
VOLUMES = [{"name": name, "hostPath": {"path": str(source)}} for name, (source, _) in PROGRAMS.items()]
MOUNTS = [{"name": name, "mountPath": target, "readOnly": True} for name, (_, target) in PROGRAMS.items()]
MOUNTS += [{"name": name, "mountPath": f"/{name}"} for name in ("data", "wal")]
BANK = f"""
apiVersion: v1
kind: Namespace
metadata: {{name: default, labels: {{pod-security.kubernetes.io/enforce: privileged}}}}
---
apiVersion: v1
kind: Secret
metadata: {{name: page}}
stringData: {{index.html: open for business}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec:
      terminationGracePeriodSeconds: 2
      securityContext: {{runAsUser: 65534, runAsGroup: 65534, fsGroup: 65534, fsGroupChangePolicy: OnRootMismatch}}
      volumes: {json.dumps(VOLUMES)}
      containers:
      - name: server
        image: moorings.dev/busybox:1
        env:
        - {{name: PATH, value: "/opt/postgresql/{HOME}/bin:/bin:/usr/bin"}}
        - {{name: LD_LIBRARY_PATH, value: /opt/postgresql/usr/lib/{platform.machine()}-linux-gnu}}
        - {{name: PGHOST, value: 127.0.0.1}}
        - {{name: PGDATABASE, value: postgres}}
        command:
        - sh
        - -ec
        - |
          [ -e /data/db ] || initdb --data-checksums -A trust --waldir /wal/log /data/db
          rm -f /data/db/postmaster.pid
          exec postgres -D /data/db -c unix_socket_directories= -c shared_buffers=16MB -c max_wal_size=32MB -c min_wal_size=32MB
        readinessProbe: {{exec: {{command: [pg_isready]}}, periodSeconds: 2, timeoutSeconds: 20}}
        volumeMounts: {json.dumps(MOUNTS)}
  volumeClaimTemplates:
  - metadata: {{name: data}}
    spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: {1 + SCALE // 30}Gi}}}}}}
  - metadata: {{name: wal}}
    spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: {1 + SCALE // 30}Gi}}}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: web}}
spec:
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}}}
    spec:
      volumes: [{{name: page, secret: {{secretName: page}}}}]
      containers:
      - name: web
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080", -h, /www]
        readinessProbe: {{tcpSocket: {{port: 8080}}, periodSeconds: 1}}
        volumeMounts: [{{name: page, mountPath: /www}}]
---
apiVersion: v1
kind: Service
metadata: {{name: web}}
spec: {{type: LoadBalancer, selector: {{app: web}}, ports: [{{port: 80, targetPort: 8080}}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{name: web}}
spec: {{defaultBackend: {{service: {{name: web, port: {{number: 80}}}}}}}}
"""
SUMS = """select (select sum(delta) from pgbench_history), (select sum(abalance) from pgbench_accounts),
(select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches)"""


def transactions(site):
    return int(site.shell("db-0", "psql -Atc 'select count(*) from pgbench_history'"))


def back_up_under_load(site):
    """Return how many transactions the backup must have at least."""
    before = transactions(site)
    site.shell("db-0", "setsid pgbench -n -c 2 -R 50 -T 3600 >/dev/null 2>&1 </dev/null &")
    site.lab.wait_for("pgbench to commit", lambda: transactions(site) > before + 50, PATIENCE)
    committed = transactions(site)
    site.back_up()
    return committed


def require_serving(site):
    for kind in ("service", "ingress"):

        def page(kind=kind):
            return site.lab.fetch(site.lab.address_of(site.get(kind, "web")["status"]["loadBalancer"]["ingress"][0]))

        site.lab.wait_for(f"the {kind}", lambda: page() == "open for business", PATIENCE)


def seconds_of_restic(site, directory):
    backups = json.loads(site.moorings("cluster", "backups", REPOSITORY, *site.password, "-o", "json").stdout)["backups"]
    command = [restic.find(), "--no-cache", "--quiet", "--repo", site.shared / "shop", "--password-file", site.shared / "password"]
    started = time.monotonic()
    for volume in backups[-1]["volumes"]:
        subprocess.run([*command, "restore", volume["id"], "--target", directory / volume["id"]], check=True)
    return time.monotonic() - started


def test_postgresql_survives_the_loss_of_everything_twice(make_lab, tmp_path):
    def new_site(like):
        return Site(make_lab, tmp_path, like, shipped_file(like, gateway={"backend": "haproxy"}))

    site = new_site("metal")
    site.create()
    creation = site.seconds
    site.apply(BANK, "statefulset/db", "deployment/web")
    site.shell("db-0", f"pgbench -i -q -s {SCALE}")
    require_serving(site)
    for like, driver in (("gce", "gce.csi.moorings.dev"), ("metal", "image.csi.moorings.dev")):
        committed = back_up_under_load(site)
        site.lab.moorings("down", site.lab.name, timeout=PATIENCE)

        site = new_site(like)
        output = site.restore()
        recovery = site.seconds
        assert "  loadbalancer: ok" in output and "  ingress: ok" in output
        assert transactions(site) >= committed
        sums = site.shell("db-0", f"psql -Atc '{SUMS}'").split("|")
        assert sums[0] and sums == [sums[0]] * 4
        site.shell("db-0", "pg_amcheck --install-missing --heapallindexed")
        bound = [volume for volume in site.get("pv")["items"] if volume["spec"]["claimRef"]["namespace"] == "default"]
        assert [volume["spec"]["csi"]["driver"] for volume in bound] == [driver] * 2
        require_serving(site)
        site.apply(BANK)
        assert site.moorings("diff").stdout == ""
    print(f"on metal: create {creation:.1f} s, recovery {recovery:.1f} s, restic alone {seconds_of_restic(site, tmp_path / 'plain'):.1f} s")
