"""A cluster that runs: it backs itself up, gets one namespace back, is rehearsed on a spare host, and has a worker that is off."""

import json
import subprocess
import time

import pytest
import yaml

from moorings_core.volumes.copier.backups import restic

from .notebooks import note, notebook, notes
from .sites import PATIENCE, REPOSITORY, Site, shipped_file

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(2400)]
SERVER = {"address": "host-1", "roles": ["server", "node"]}
WORKER = {"address": "host-2", "labels": {"db": "here"}}
METRIC = "moorings_cluster_backup_last_success_timestamp_seconds"
NEVER = "0 3 29 2 *"
TOKEN = {
    "apiVersion": "v1",
    "kind": "Secret",
    "type": "kubernetes.io/service-account-token",
    "metadata": {"name": "token", "annotations": {"kubernetes.io/service-account.name": "robot"}},
}


@pytest.fixture
def site(make_lab, tmp_path):
    tree = shipped_file("metal", cloud={"backend": "none"}, machines={"hosts": [SERVER, WORKER, {"address": "host-3"}]})
    site = Site(make_lab, tmp_path, "metal", tree)
    site.describe(hosts=[SERVER, WORKER])
    site.create("--no-check")
    site.kubectl("create", "namespace", "shop")
    site.kubectl("config", "set-context", "--current", "--namespace=shop")
    site.apply(notebook("db", "db: here"))
    site.kubectl("create", "cronjob", "billing", "--image=moorings.dev/busybox:1", f"--schedule={NEVER}", "--", "true")
    site.kubectl("create", "serviceaccount", "robot")
    site.apply(yaml.safe_dump(TOKEN))
    site.kubectl("create", "rolebinding", "readers", "--clusterrole=view", "--group=system:serviceaccounts:shop")
    site.kubectl("create", "rolebinding", "writer", "--clusterrole=edit", "--user=system:serviceaccount:shop:robot")
    site.kubectl("create", "clusterrolebinding", "robot", "--clusterrole=view", "--serviceaccount=shop:robot")
    note(site, "first", "db")
    return site


def schedule(site, times):
    site.tree["server"] = {"clusterBackups": {"to": REPOSITORY, "schedule": times, "keep": 1, "passwordFile": "password"}}
    site.describe()
    site.moorings("apply")
    site.kubectl("config", "set-context", "--current", "--namespace=shop")


def status(site):
    return site.lab.client("moorings", "cluster", "status", "--kubeconfig", site.kubeconfig, check=False).stdout


def listed(site):
    return json.loads(site.moorings("cluster", "backups", REPOSITORY, *site.password, "-o", "json").stdout)["backups"]


def seconds_of_restic(site, directory):
    (volume,) = listed(site)[-1]["volumes"]
    command = [restic.find(), "--no-cache", "--quiet", "--repo", site.shared / "shop", "--password-file", site.shared / "password"]
    started = time.monotonic()
    subprocess.run([*command, "restore", volume["id"], "--target", directory], check=True)
    return time.monotonic() - started


def restore_namespace(site, *words):
    done = site.moorings("cluster", "restore", REPOSITORY, *site.password, "--namespace", "shop", *words)
    return done.stderr + done.stdout


def test_a_scheduled_backup_brings_a_namespace_back_and_a_rehearsal_is_harmless(site, tmp_path):
    schedule(site, "@every 10s")
    site.lab.wait_for("a scheduled backup", lambda: "the last complete backup of the cluster" in status(site), PATIENCE)
    schedule(site, NEVER)  # while the next backup runs
    assert any("was restored and is the same" in each["status"].get("message", "") for each in site.get("volumebackups")["items"])
    (sample,) = (line for line in site.kubectl("get", "--raw", "/metrics").splitlines() if line.startswith(METRIC))
    assert 0 < time.time() - float(sample.split()[1]) < 2 * PATIENCE

    note(site, "second", "db")
    assert "PersistentVolumeClaim/data-db-0" in restore_namespace(site).partition("keep their present data")[2]
    assert notes(site, "db") == ["first", "second"]
    site.kubectl("delete", "namespace", "shop", f"--timeout={PATIENCE}s")
    assert "ClusterRoleBinding" not in restore_namespace(site, "--skip-health-check")
    print(f"one namespace: {site.seconds:.1f} s, restic alone {seconds_of_restic(site, tmp_path / 'plain'):.1f} s")
    assert "robot (ClusterRoleBinding)" in restore_namespace(site, "--as", "yesterday")
    assert site.get("secret", "token", "-n", "yesterday")["data"]["token"] != site.get("secret", "token")["data"]["token"]
    subjects = [binding["subjects"][0]["name"] for binding in site.get("rolebindings", "-n", "yesterday")["items"]]
    assert subjects == ["system:serviceaccounts:yesterday", "system:serviceaccount:yesterday:robot"]
    assert site.kubectl("exec", "-n", "yesterday", "db-0", "--", "cat", "/data/notes").split() == ["first"]
    note(site, "third", "db")
    assert notes(site, "db") == ["first", "third"]
    assert [site.get("cronjob", "billing", "-n", name)["spec"]["suspend"] for name in ("shop", "yesterday")] == [False, True]

    production = site.kubeconfig
    before = site.lab.client("cat", production).stdout
    site.describe(hosts=[WORKER | SERVER | {"address": "host-3"}])
    assert "both clusters would use server.clusterBackups.to" in site.restore("--no-check", code=1)
    del site.tree["server"]
    site.describe()
    site.restore("--no-check")
    contexts = [yaml.safe_load(site.lab.client("cat", path).stdout)["current-context"] for path in (production, site.kubeconfig)]
    assert contexts[0] != contexts[1]
    assert site.kubectl("exec", "-n", "shop", "db-0", "--", "cat", "/data/notes").split() == ["first"]
    assert site.get("cronjob", "billing", "-n", "shop")["spec"]["suspend"]
    site.moorings("cluster", "delete", "--yes")
    site.kubeconfig = production
    assert site.lab.client("cat", production).stdout == before
    assert notes(site, "db") == ["first", "third"]

    site.describe(hosts=[SERVER, WORKER])
    site.lab.moorings("node", "poweroff", "host-2")
    site.kubectl("wait", "node/host-2", "--for=condition=Ready=Unknown", f"--timeout={PATIENCE}s")
    site.moorings("cluster", "backup", "--to", REPOSITORY, *site.password, code=1)
    assert listed(site)[-1]["gaps"] == ["shop/data-db-0", "yesterday/data-db-0"]
    assert "lacks the data of these claims" in status(site)
    assert "data-db-0: from the backup of" in restore_namespace(site, "--as", "another", "--dry-run")
