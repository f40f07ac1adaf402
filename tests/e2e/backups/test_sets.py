"""Sets of claims across drivers and nodes, claims that wait for their data, and pauses whose processes die."""

import json
import os
import signal
from contextlib import contextmanager

import pytest
import yaml

from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA
from moorings_core.base.polling import poll
from moorings_core.client.resources import BACKUP_REPOSITORIES, VOLUME_BACKUPS
from moorings_core.kubernetes.kubelet.cgroup_drivers import ROOT, is_unified
from moorings_core.ports.objects import annotations_of
from moorings_core.volumes.commands.repositories import new_object
from moorings_core.volumes.mover.freezer import GUARD, Freezer
from moorings_core.volumes.pod_pauses import PAUSE
from moorings_labs.host import leak_check
from tests.e2e.lab import places
from tests.e2e.lab.pods_support import NEVER_EVICTED
from tests.e2e.lab.test_faults_server import server_process
from tests.e2e.lab.test_storage import claim
from tests.support.pods import claim_volumes, lab_pod

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(400)]
WRITER = "while :; do echo >> /a/log; echo >> /b/log; sleep 0.1; done"


def pod(name, claims, script="sleep 9999", node=None, **container):
    main = {"command": ["sh", "-c", script], **container}
    selector = {"kubernetes.io/hostname": node} if node else {}
    return json.dumps(lab_pod(name, container=main, mounted=claim_volumes(claims), nodeSelector=selector, **NEVER_EVICTED))


def test_a_namespace_comes_back_as_it_was_at_one_instant(tenant, tmp_path):
    lab = tenant.lab
    for name, storage_class in (("a", "local"), ("b", "subvolumes"), ("c", "local")):
        tenant.apply(claim(name, "64Mi", f"storageClassName: {storage_class}"))
    probe = {"exec": {"command": ["true"]}, "periodSeconds": 1, "timeoutSeconds": 10, "failureThreshold": 1}
    tenant.apply(pod("writer", "ab", WRITER, "node-1", livenessProbe=probe))
    tenant.apply(pod("other", "c", node="node-2"))
    for name in ("writer", "other"):
        lab.wait_ready(name, namespace=tenant.namespace, timeout=90)
    tenant.shell("other", "echo text > /c/file; head -c 1000000 /dev/urandom > /c/random")
    schedule = ("backup", "--all", "--schedule", "@yearly", "--keep-last", "1", "--sample", "50")
    assert "from the live volume" in tenant.admin(*schedule, "--live", "--to", str(tmp_path / "repository")).stderr
    assert f"the last backup of {tenant.namespace}/b is live" in lab.moorings("cluster", "status", check=False).stdout
    second = tenant.volume(*schedule)
    assert "a sample of 2 files was restored" in second.stderr
    set_id = second.stdout.strip()
    listed = sorted((each["claim"], each["source"], each["set"][:8]) for each in tenant.backups())
    assert listed == [("a", "paused", set_id), ("b", "snapshot", set_id), ("c", "paused", set_id)]
    writer = tenant.get("pod", "writer")
    assert (PAUSE in annotations_of(writer), writer["status"]["containerStatuses"][0]["restartCount"]) == (False, 0)
    assert f'moorings_volume_backup_overdue{{namespace="{tenant.namespace}"' in lab.kubectl("get", "--raw", "/metrics").stdout
    lab.wait_for("no temporary object", tenant.is_tidy)

    tenant.kubectl("delete", "pods,pvc", "--all")
    waiting = next(yaml.safe_load_all(claim("c", "80Mi")))
    waiting["metadata"] |= {"annotations": {AWAITS_DATA: ""}, "labels": {"app": "shop"}}
    tenant.apply(json.dumps(waiting))
    uid = tenant.get("pvc", "c")["metadata"]["uid"]
    tenant.apply(pod("other", "c"))
    pack = max((tmp_path / "repository/data").glob("*/*"), key=os.path.getsize)
    hidden = pack.rename(tmp_path / "pack")
    assert "--salvage" in tenant.volume("restore", "--latest", check=False).stderr
    assert f"claim {tenant.namespace}/c waits for its data" in lab.moorings("cluster", "status", check=False).stdout
    assert "nodeName" not in tenant.get("pod", "other")["spec"]

    hidden.rename(pack)
    tenant.volume("restore", "--latest")
    tenant.apply(pod("reader", "ab"))
    for name in ("reader", "other"):
        lab.wait_ready(name, namespace=tenant.namespace, timeout=90)
    first, last = map(int, tenant.shell("reader", "stat -c %s /a/log /b/log").split())
    assert 0 < last <= first <= last + 1
    assert tenant.shell("other", "cat /c/file") == "text\n"
    assert tenant.get("pvc", "b")["spec"]["storageClassName"] == "subvolumes"
    filled = tenant.get("pvc", "c")["metadata"]
    assert (filled["uid"], filled["labels"], AWAITS_DATA in filled["annotations"]) == (uid, {"app": "shop"}, False)

    tenant.volume("restore", set_id, "--claim", "c", "--path", "/file", "--as", "part")
    tenant.mount("part")
    assert tenant.shell("part", "find /data -type f") == "/data/file\n"
    pack.unlink()
    verified = tenant.volume("verify", "-o", "json", check=False)
    states = {each["claim"]: each["state"] for each in json.loads(verified.stdout)["unusable"]}
    assert (verified.returncode, states) == (1, {"a": "incomplete", "b": "incomplete", "c": "damaged"})
    tenant.volume("delete-backup", set_id)
    assert tenant.get("backuprepositories")["items"][0]["status"]["damaged"] == 0


def freezer_of(lab, pod):
    hierarchy = ROOT if is_unified() else ROOT / "freezer"
    (directory,) = (hierarchy / places.layout(lab).cgroup.lstrip("/")).rglob(f"pod{pod['metadata']['uid']}")
    return Freezer(str(directory.relative_to(hierarchy)))


@contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def test_a_pod_runs_again_whatever_dies_during_its_pause(tenants, tmp_path):
    """The backup uses the repository of another namespace, as those of a whole cluster do."""
    tenant, owner = tenants(), tenants()
    lab, lab_id = tenant.lab, places.layout(tenant.lab).id
    tenant.apply(claim("data", "64Mi"))
    tenant.apply(pod("holder", ["data"], "sleep 9999", "node-2"))
    lab.wait_ready("holder", namespace=tenant.namespace, timeout=90)
    tenant.shell("holder", "truncate -s 300M /data/zeros")  # so that a pause lasts long enough to be seen
    freezer = freezer_of(lab, tenant.get("pod", "holder"))
    owner.kubectl("create", "secret", "generic", "password", "--from-literal=password=secret")
    store = {"url": str(tmp_path / "repository"), "passwordSecretName": "password"}
    owner.apply(json.dumps(new_object(BACKUP_REPOSITORIES, owner.namespace, "store", spec=store)))
    spec = {"claimName": "data", "repositoryName": "store", "repositoryNamespace": owner.namespace}
    manifest = tmp_path / "backup.json"
    manifest.write_text(json.dumps(new_object(VOLUME_BACKUPS, tenant.namespace, "backup", spec=spec)))
    assert "forbidden" in tenant.kubectl("create", "-f", str(manifest), check=False).stderr
    agent, server = places.agent_pid(lab, "node-2"), server_process(lab)
    tenant.apply(manifest.read_text())

    def becomes(*, frozen):
        assert poll(lambda: freezer.is_frozen == frozen, 120, 0.02)

    becomes(frozen=True)
    with stopped(agent), stopped(server):
        becomes(frozen=False)

    becomes(frozen=True)
    os.kill(agent, signal.SIGSTOP)
    (guard,) = leak_check.processes_of(lab_id, str(GUARD))
    for pid in (guard, agent):
        os.kill(pid, signal.SIGKILL)
    becomes(frozen=False)

    lab.wait_for("the backup", lambda: tenant.get("volumebackup", "backup")["status"]["phase"] == "Completed", timeout=150)
    assert tenant.get("volumebackup", "backup")["status"]["capture"]["interruptions"] >= 1
    assert [(each["namespace"], each["source"]) for each in owner.backups()] == [(tenant.namespace, "paused")]
    assert (freezer.is_frozen, tenant.names("secrets")) == (False, [])
