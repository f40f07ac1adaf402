"""A restore keeps what has survived: pods, disks, and data that is newer than the backup."""

import sys

import pytest

from tests.support.dry_runs import plan_of

from .notebooks import note, notebook, notes
from .sites import PATIENCE, REPOSITORY, Site, shipped_file

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(2400)]
REINSTALL = "/usr/local/bin/moorings uninstall --yes; rm -r /opt/moorings /usr/local/bin/moorings"
KILL_AT = """
import subprocess, sys
with subprocess.Popen(sys.argv[2:], stderr=subprocess.PIPE, text=True) as command:
    lines = (print(line, end="") or line for line in command.stderr)
    assert any(sys.argv[1] in line for line in lines)
    command.kill()
"""
DELETE_MACHINES = """
import pathlib, sys
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
cloud = CloudMachines(ClusterFile.load(pathlib.Path(sys.argv[1])))
for name in sys.argv[2:]:
    cloud.provisioner.delete_machine(cloud.machines[name])
"""


def container(site, name):
    return site.get("pod", f"{name}-0")["status"]["containerStatuses"][0]["containerID"]


def kill_restore_at(site, line):
    command = ("moorings", "cluster", "restore", REPOSITORY, *site.password, "-f", site.file)
    print(site.lab.client(sys.executable, "-c", KILL_AT, line, *command).stdout)


def test_the_only_server_is_lost_while_one_node_runs_one_is_reinstalled_and_one_is_off(make_lab, tmp_path):
    server, running, reinstalled, off = (
        {"address": "host-1", "roles": ["server", "node"], "labels": {"lost": "here"}},
        {"address": "host-2", "labels": {"running": "here"}},
        {"address": "host-3", "labels": {"adopted": "here"}},
        {"address": "host-4"},
    )
    tree = shipped_file("metal", cloud={"backend": "none"}, machines={"hosts": [server, running, reinstalled, off]})
    site = Site(make_lab, tmp_path, "metal", tree)
    site.create("--no-check")
    names = ("lost", "running", "adopted")
    site.apply("".join(notebook(name, f"{name}: here") for name in names) + notebook("cache", "lost: here"))
    note(site, "before", *names, "cache")
    site.back_up("--exclude", "default/data-cache-0")
    site.apply(notebook("later", "running: here"))
    note(site, "after", *names, "later")
    survivor = container(site, "running")
    assert "the cluster runs, so nothing was changed" in site.restore(code=2)

    for host in ("host-1", "host-4"):
        site.lab.moorings("node", "poweroff", host)
    site.lab.moorings("exec", "host-3", "--", "sh", "-ec", REINSTALL, timeout=PATIENCE)
    site.forget()
    successor = reinstalled | {"name": "spare", "roles": ["server", "node"], "labels": {"lost": "here", "adopted": "here"}}
    site.describe(hosts=[successor, running, off])
    plan = plan_of(site.moorings("cluster", "restore", REPOSITORY, *site.password, "--dry-run", "-o", "json").stdout)
    assert {"1 node surviving", "1 node off", "2 nodes lost"} <= {step["subject"] for step in plan["steps"]}
    site.lab.node("host-3", "test", "!", "-e", "/opt/moorings")
    kill_restore_at(site, "starting the server")
    kill_restore_at(site, "default/data-lost-0: from the backup")
    assert "claim default/data-cache-0: its volume is lost, and has no backup" in site.restore(code=1)
    assert site.get("pod", "cache-0")["status"]["phase"] == "Pending"
    assert "host-4 could not be reached" in site.restore("--allow-data-loss")

    assert container(site, "running") == survivor
    assert [notes(site, name) for name in names] == [["before"], ["before", "after"], ["before", "after"]]
    site.apply(notebook("later", "running: here"), "statefulset/later")
    assert notes(site, "later") == ["after"]
    site.lab.moorings("node", "start", "host-4")
    site.lab.wait_for("sshd", lambda: site.lab.client("ssh", "host-4", "echo", "up").stdout, PATIENCE)
    assert "are only checked" in site.restore("--no-check")
    site.kubectl("wait", "node", "--all", "--for=condition=Ready", "--timeout=0")


@pytest.mark.cloud_labs
def test_a_cloud_loses_the_majority_of_its_servers_and_a_disk_that_has_moved_is_adopted(make_lab, tmp_path):
    site = Site(make_lab, tmp_path, "aws", shipped_file("aws"))
    main = site.tree["machines"]["pools"][0]
    site.describe(pools=[main | {"count": 3}])
    site.create("--no-check")
    site.kubectl("cordon", "shop-main-3")
    site.apply(notebook("diary"))
    note(site, "before", "diary")
    site.lab.node("shop-main-1", "/usr/local/bin/moorings", "backup", "/mnt/backups/store")
    site.kubectl("uncordon", "shop-main-3")
    site.kubectl("drain", "shop-main-1", "shop-main-2")  # the backup knows nothing of the disk's new attachment
    site.kubectl("wait", "pod/diary-0", "--for=create", f"--timeout={PATIENCE}s")
    site.kubectl("wait", "pod/diary-0", "--for=condition=Ready", f"--timeout={PATIENCE}s")
    note(site, "after", "diary")
    site.lab.client(sys.executable, "-c", DELETE_MACHINES, site.file, "shop-main-1", "shop-main-2")
    site.forget()

    output = site.restore(source="/mnt/backups/store")
    assert "store on shop-main-3" in output and "adopts the surviving volume" in output
    assert notes(site, "diary") == ["before", "after"]
    assert site.moorings("diff").stdout == ""
