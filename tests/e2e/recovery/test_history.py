"""A cluster with a drawn history before and after its backup loses its servers, and is restored with the file that it was created from.

MOORINGS_TEST_OFFSET is the seed. MOORINGS_DRILL_HISTORY names the events instead, such as "grant backup swap rotate".
"""

import json
import os
import random
import re

import pytest
import yaml

from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA
from moorings_core.ports.objects import name_of
from tests.gates.rotation import offset

from .notebooks import note, notebook, notes
from .sites import PATIENCE, REPOSITORY, Site, shipped_file

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(2400)]
SERVER = {"address": "host-1", "roles": ["server", "node"]}
WORKER = {"address": "host-2"}
SPARE = {"address": "host-3"}
SUCCESSOR = SERVER | {"address": "host-4"}
EVENTS = ("swap", "move", "rotate", "rekey", "grant", "revoke", "add_node", "add_servers")


class Life:
    """Its methods without arguments are the events."""

    def __init__(self, site):
        self.site = site
        self.hosts = [SERVER, WORKER]
        self.backend = "image"
        self.writes = []
        self.backed_up = []
        self.on_the_worker = []
        """The writes that the disk of host-2 holds, which survives"""
        self.grant_file = ""
        """The kubeconfig of the grant that is valid"""
        self.backed_up_grant = ""

    def happen(self, event):
        getattr(self, event)()
        self.write(event)

    def write(self, word):
        self.writes.append(f"{len(self.writes)}-{word}")
        note(self.site, self.writes[-1], "db")
        if self.node == "host-2":
            self.on_the_worker = list(self.writes)

    def command(self, *words):
        print(self.site.lab.client("moorings", *words, "--kubeconfig", self.site.kubeconfig, timeout=2 * PATIENCE).stderr)

    def on_server(self, *words):
        self.site.lab.moorings("exec", "host-1", "--", "/usr/local/bin/moorings", *words, timeout=2 * PATIENCE)

    def backup(self):
        self.site.back_up()
        self.backed_up = list(self.writes)
        self.backed_up_grant = self.grant_file

    def swap(self):
        self.backend = "hostpath" if self.backend == "image" else "image"
        self.command("swap", "storage", "local", self.backend)

    def move(self):
        self.command("volume", "move", "data-db-0", "--node", "host-1" if self.node == "host-2" else "host-2")

    def rotate(self):
        self.on_server("ca", "rotate")
        self.on_server("ca", "finish", "--force")
        self.site.moorings("cluster", "create", "--no-check")  # fetches the new kubeconfig
        self.grant_file = ""

    def rekey(self):
        if len(self.servers) == 1:  # several servers change their key by hand
            self.on_server("rekey")

    def grant(self):
        self.grant_file = f"/mnt/backups/ann-{len(self.writes)}"
        self.command("access", "grant", "ann", "--role", "view", "-n", "default", "--out", self.grant_file)

    def revoke(self):
        if self.site.get("serviceaccounts", "-n", "moorings-access", "-l", "moorings.dev/access")["items"]:
            self.command("access", "revoke", "ann")
        self.grant_file = ""

    def add_node(self):
        self._grow([*self.hosts[:2], *(self.hosts[2:] or [SPARE])])

    def add_servers(self):
        self._grow([SERVER | host for host in (SERVER, WORKER, SPARE)])

    def _grow(self, hosts):
        self.hosts = hosts
        self.site.describe(hosts=hosts)
        self.site.moorings("cluster", "create", "--no-check")

    @property
    def servers(self):
        return [host["address"] for host in self.hosts if "roles" in host]

    @property
    def node(self):
        return self.site.get("pod", "db-0")["spec"]["nodeName"]


def history():
    if given := os.environ.get("MOORINGS_DRILL_HISTORY"):
        return given.split()
    draw = random.Random(offset())
    return ["grant", *draw.sample(EVENTS, 1), "backup", *draw.sample(EVENTS, 3)]


def restore_with_the_newest_data(site):
    """Restore, and adopt the newest volume that the command names instead of deciding, as the reference says."""
    done = site.moorings("cluster", "restore", REPOSITORY, *site.password, "--no-check", code=None)
    if done.returncode == 0:
        site.kubeconfig = done.stdout.strip()
        return done.stderr
    site.kubeconfig = re.search(r"kubeconfig: (\S+)\)", done.stderr)[1]
    named = dict(re.findall(r"(\S+) \(`moorings volume scan` on (\S+)\)", done.stderr))
    scans = [site.lab.node(host, "/usr/local/bin/moorings", "volume", "scan", "-o", "json") for host in set(named.values())]
    volumes = [volume for scan in scans for volume in json.loads(scan)["volumes"] if name_of(volume["persistentVolume"]) in named]
    manifest = max(volumes, key=lambda volume: volume["created"])["persistentVolume"]
    manifest["spec"]["claimRef"] |= {"namespace": "default", "name": "data-db-0"}
    site.apply(json.dumps(manifest))
    patch = {"metadata": {"annotations": {AWAITS_DATA: None}}, "spec": {"volumeName": name_of(manifest)}}
    site.kubectl("patch", "pvc", "data-db-0", "--type", "merge", "-p", json.dumps(patch))
    site.restore("--no-check")
    return done.stderr


def test_every_write_that_a_disk_or_the_backup_holds_comes_back(make_lab, tmp_path):
    tree = shipped_file("metal", cloud={"backend": "none"}, machines={"hosts": [SERVER, WORKER, SPARE, {"address": "host-4"}]})
    site = Site(make_lab, tmp_path, "metal", tree)
    life = Life(site)
    site.describe(hosts=life.hosts)
    site.create("--no-check")
    site.kubectl("cordon", "host-1")
    site.apply(notebook("db"))
    life.write("created")
    site.kubectl("uncordon", "host-1")
    print(f"history: {' '.join(history())}")
    for event in history():
        life.happen(event)

    lost = [name for name in life.servers if name != "host-2"]
    expected = max(life.backed_up, life.on_the_worker, key=len)
    for name in (*lost, "host-2"):
        site.lab.moorings("node", "poweroff", name)
    site.lab.moorings("node", "start", "host-2")
    site.lab.wait_for("sshd", lambda: site.lab.client("ssh", "host-2", "echo", "up").stdout, PATIENCE)
    site.forget()
    site.describe(hosts=[SUCCESSOR, *({"address": host["address"]} for host in life.hosts if host["address"] not in lost)])
    if life.backend != "image":
        refusal = site.restore("--no-check", code=1)
        entry = yaml.safe_load(re.search(r"the storage entry (\{.*?\}),", refusal)[1])
        site.tree["storage"] = [entry | {"default": True}]
        site.describe()
    output = restore_with_the_newest_data(site)
    assert notes(site, "db") == expected
    if life.backed_up_grant:
        server = site.get("node", "host-4")["status"]["addresses"][0]["address"]
        words = ("--kubeconfig", life.backed_up_grant, f"--server=https://{server}:6443", "--tls-server-name=kubernetes", "get", "pods")
        done = site.lab.client("kubectl", *words, check=False)
        is_valid = life.backed_up_grant == life.grant_file
        assert ("db-0" if is_valid else "must be logged in") in done.stdout + done.stderr
        assert ("ann: view in default" in output) is is_valid
    site.kubectl("wait", "node", "--all", "--for=condition=Ready", "--timeout=0")
