"""Backups and restores go on when their processes are killed, and a cancelled one leaves nothing."""

import os
import signal

import pytest

from moorings_labs.host import leak_check
from tests.e2e.lab import places
from tests.e2e.lab.test_faults_server import server_process, wait_server

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(400)]
CONTENT = "cd /data; md5sum random; stat -c %s zeros"


def task(tenant, kind):
    (only,) = (each for each in tenant.get(kind)["items"] if not each["metadata"].get("deletionTimestamp"))
    return only.get("status", {})


def stop_copiers(tenant, kind, attempt):
    """Freeze the copier of an attempt while it is at work, and return its node and processes."""

    def copiers():
        if task(tenant, kind).get("mover", {}).get("attempt") != attempt:
            return []
        found = leak_check.processes_of(lab_id, "moorings_core.volumes.copier")
        return found if len(found) == 1 else []  # until its exec, a child shows the same words

    lab_id = places.layout(tenant.lab).id
    pids = tenant.lab.wait_for(f"attempt {attempt}", copiers, timeout=120)
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    assert not task(tenant, kind)["mover"].get("done")
    return task(tenant, kind)["node"], pids


def test_work_goes_on_after_copier_agent_and_server_are_killed(tenant, tmp_path):
    lab = tenant.lab
    tenant.start(storage_class="subvolumes", size="256Mi")
    tenant.shell("data", "cd /data; head -c 60000000 /dev/urandom > random; truncate -s 300M zeros; sync")
    content = tenant.shell("data", CONTENT)  # now: the pod is evicted if its agent takes more than a few seconds to return
    # restic waits at a pipe in place of an index file, so the backup does not end before it is interrupted.
    index = tmp_path / "repository/index" / ("1" * 64)
    index.parent.mkdir(parents=True)
    os.mkfifo(index)
    tenant.admin("backup", "data", "--to", str(tmp_path / "repository"), "--no-wait")
    lab.wait_for("the repository is open", lambda: task(tenant, "volumebackups").get("mover", {}).get("repositoryID"), timeout=120)
    node, _ = stop_copiers(tenant, "volumebackups", 1)
    index.unlink()
    os.kill(places.agent_pid(lab, node), signal.SIGKILL)
    os.kill(server_process(lab), signal.SIGKILL)
    wait_server(lab)
    lab.wait_for("the backup", lambda: task(tenant, "volumebackups")["phase"] == "Completed", timeout=150)
    lab.wait_for("no temporary object", tenant.is_tidy, timeout=60)
    (backup,) = tenant.backups()
    assert not list((tmp_path / "repository/locks").iterdir())

    # restic waits at a pipe in place of a pack, so no restore ends before it is interrupted.
    pack = max((tmp_path / "repository/data").glob("*/*"), key=os.path.getsize)
    real_pack = pack.rename(tmp_path / "pack")
    os.mkfifo(pack)
    tenant.volume("restore", backup["id"], "--as", "cancelled", "--no-wait")
    stop_copiers(tenant, "volumerestores", 1)
    tenant.kubectl("delete", "volumerestores", "--all")
    lab.wait_for("its claim is deleted", lambda: tenant.names("pvc") == ["data"] and tenant.is_tidy(), timeout=60)

    tenant.volume("restore", backup["id"], "--as", "copy", "--no-wait")
    tenant.mount("copy", wait=False)
    lab.wait_for("files are written", lambda: task(tenant, "volumerestores").get("mover", {}).get("begun"), timeout=120)
    _, copiers = stop_copiers(tenant, "volumerestores", 1)
    assert "incomplete" in tenant.kubectl("annotate", "pvc", "copy", "storage.moorings.dev/hold-", check=False).stderr
    lab.wait_for("the pod is refused the claim", lambda: any("copy" in message for message in tenant.events("VolumeHeld")))
    assert tenant.get("pod", "copy")["status"]["phase"] == "Pending"
    tenant.volume("restore", backup["id"], "--as", "copy", "--no-wait")  # starts no second restore
    real_pack.replace(pack)
    for pid in copiers:
        os.kill(pid, signal.SIGKILL)
    lab.wait_for("the restore", lambda: task(tenant, "volumerestores")["phase"] == "Completed", timeout=180)
    assert task(tenant, "volumerestores")["mover"]["attempt"] == 2
    lab.wait_ready("copy", namespace=tenant.namespace, timeout=90)
    assert tenant.shell("copy", CONTENT) == content
