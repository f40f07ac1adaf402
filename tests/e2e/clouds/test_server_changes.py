"""Servers and machines of a created cluster change, with only the documented rights."""

import re
import sys
from pathlib import Path

import pytest
import yaml

from moorings_labs.bundled.cluster_files import by_name

from .test_rehearsal import DIARY, Rehearsal

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.timeout(1500)]
ENSURE_INFRASTRUCTURE = """
import pathlib, sys
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
CloudMachines(ClusterFile.load(pathlib.Path(sys.argv[1]))).provisioner.ensure_infrastructure()
"""
CREATE_MACHINE = """
import asyncio, pathlib, sys
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
file = ClusterFile.load(pathlib.Path(sys.argv[1]))
cloud = CloudMachines(file)
asyncio.run(cloud.ensure_infrastructure())
cloud.provisioner.create_machine(sys.argv[2], file.config.machines.pools[-1], "europe-west4-a")
"""
FOREIGN_CNI = "mkdir -p /etc/cni/net.d; echo {} > /etc/cni/net.d/00-other.conflist"
DELETE_INSTANCE = """
import sys, uuid
from moorings_cloud.gce.api import Api, Request
from moorings_cloud.gce.settings import read_settings
api = Api(read_settings({"project": "my-project", "region": "europe-west4", "network": "moorings-shop"}))
api.write("instances", "delete", Request(str(uuid.uuid4())), zone="europe-west4-a", instance=sys.argv[1])
"""
LOSE_CLOCK_AT_BOOT = """
touch /run/clock-is-set
printf '%s\\n' '#!/bin/sh' 'test -e /run/clock-is-set || set -- -d @0 "$@"' 'exec /bin/date "$@"' > /usr/local/bin/date
chmod +x /usr/local/bin/date
"""


class Changing(Rehearsal):
    def __init__(self, make_lab, file, like):
        self.tree = yaml.safe_load(by_name()[like].read_text())
        self.main = self.tree["machines"]["pools"][0]
        self.file = file
        self.write(self.main)
        super().__init__(make_lab(file, like=like), file)

    def write(self, *pools, **fields):
        self.file.write_text(yaml.safe_dump(self.tree | {"machines": self.tree["machines"] | {"pools": list(pools), **fields}}))

    def apply(self, *pools):
        self.write(*pools)
        return self.moorings("apply").stdout

    def attempt(self, *words):
        return self.lab.client("moorings", *words, "-f", str(self.file), check=False)

    def start_diary(self):
        self.kubeconfig = self.moorings("cluster", "create", "--no-check").stdout.strip()
        manifest = self.file.with_name("diary.yaml")
        manifest.write_text(DIARY)
        self.kubectl("apply", "-f", str(manifest))
        self.kubectl("rollout", "status", "statefulset/diary", "--timeout=200s")

    def lose(self, name):
        self.lab.client(sys.executable, "-c", DELETE_INSTANCE, name)
        self.lab.wait_for("the machine's end", lambda: name not in self.lab.moorings("status", "-o", "name").stdout)


@pytest.mark.parametrize(("like", "larger"), [("gce", "e2-standard-4"), ("aws", "m5.xlarge")])
def test_a_locked_out_second_workstation_resizes_and_then_replaces_the_only_server(make_lab, tmp_path, like, larger):
    cluster = Changing(make_lab, tmp_path / "cluster.yaml", like)
    main = cluster.main
    cluster.start_diary()
    cluster.write(main, allowFrom=["198.51.100.7/32"])
    cluster.lab.client(sys.executable, "-c", ENSURE_INFRASTRUCTURE, str(cluster.file))
    cluster.lab.client("rm", "-r", str(Path(cluster.kubeconfig).parent))

    main |= {"type": larger}
    assert re.search(r"(?s)(firewall rule|security group) .*inspected once SSH reaches", cluster.apply(main))
    assert cluster.diary() == ["shop-main-1"] * 2
    assert cluster.moorings("diff").stdout == ""

    assert "replace: it has a disk of 30Gi" in cluster.apply(main | {"diskSize": "40Gi"})
    assert cluster.ready_nodes() == {"shop-main-2": True}
    assert cluster.diary() == ["shop-main-1", "shop-main-1", "shop-main-2"]
    assert len(cluster.lab.cloud()["instances"]) == 1
    assert cluster.moorings("diff").stdout == ""


def test_servers_grow_are_created_again_and_shrink_but_the_last_one_needs_a_backup(make_lab, tmp_path):
    cluster = Changing(make_lab, tmp_path / "cluster.yaml", "gce")
    main = cluster.main | {"roles": ["server"]}
    web = cluster.main | {"name": "web", "roles": ["node"]}
    cluster.write(main, web)
    cluster.start_diary()
    cluster.apply(main | {"count": 3}, web)
    cluster.lose("shop-main-1")
    cluster.apply(main | {"count": 3}, web)
    assert len(cluster.kubectl("get", "endpointslice", "kubernetes", "-o", "jsonpath={.endpoints[*].addresses[0]}").split()) == 3
    assert cluster.diary() == ["shop-web-1"]

    cluster.apply(main, web | {"type": "e2-standard-4"})
    assert cluster.diary() == ["shop-web-1", "shop-web-2"]
    assert len(cluster.lab.cloud()["instances"]) == 2
    assert cluster.moorings("diff").stdout == ""

    cluster.lose("shop-main-1")
    refused = cluster.attempt("apply")
    assert refused.returncode == 2
    assert f"`moorings cluster restore -f {cluster.file} BACKUP`" in refused.stderr
    assert len(cluster.lab.cloud()["instances"]) == 1


def test_a_refused_or_failed_resize_leaves_the_server_running_and_renewals_are_completed_later(make_lab, tmp_path):
    cluster = Changing(make_lab, tmp_path / "cluster.yaml", "gce")
    main = cluster.main | {"type": "e2-standard-4"}
    web = cluster.main | {"name": "web", "roles": ["node"]}
    cluster.start_diary()
    cluster.write(main | {"type": "e2-standard-16"})
    with cluster.lab.fault("quota", "CPUS=8"):
        assert "CPUS: 14 more needed, 6 of 8 free" in cluster.attempt("apply").stderr
    assert cluster.diary() == ["shop-main-1"]

    cluster.write(main, web)
    with cluster.lab.fault("deny", "compute.instances.setMachineType"):
        failed = cluster.attempt("apply")
    assert re.search(r"compute\.instances\.setMachineType.*runs with its former type e2-standard-2 again", failed.stderr), failed.stderr
    assert failed.returncode == 1
    assert cluster.kubectl("get", "nodes", "-o", "jsonpath={.items[*].spec.unschedulable}") == ""

    cluster.write(main, web | {"diskSize": "40Gi"})
    with cluster.lab.fault("deny", "compute.instances.delete"):
        assert "compute.instances.delete" in cluster.attempt("apply").stderr
    assert "you lose: the machine shop-web-1" in cluster.moorings("apply").stdout
    assert cluster.ready_nodes() == {"shop-main-1": True, "shop-web-2": True}
    assert cluster.diary()[:-1] == ["shop-main-1", "shop-web-1"]
    assert cluster.moorings("diff").stdout == ""

    server = "shop-main-1"
    cluster.lab.node(server, "sh", "-ec", LOSE_CLOCK_AT_BOOT)
    cluster.write(main | {"type": "e2-standard-2"}, web | {"diskSize": "40Gi"})
    unfit = cluster.attempt("apply")
    assert re.search(rf"the renewal of {server} did not finish:\n.*clock", unfit.stderr), unfit.stderr
    assert unfit.returncode == 1
    cluster.lab.node(server, "rm", "/usr/local/bin/date")
    cluster.moorings("apply")
    assert cluster.ready_nodes() == {server: True, "shop-web-2": True}


def test_an_unfit_machine_that_has_never_joined_leaves_with_a_smaller_count(make_lab, tmp_path):
    cluster = Changing(make_lab, tmp_path / "cluster.yaml", "gce")
    web = cluster.main | {"name": "web", "roles": ["node"]}
    cluster.kubeconfig = cluster.moorings("cluster", "create", "--no-check").stdout.strip()
    cluster.write(cluster.main, web)
    cluster.lab.client(sys.executable, "-c", CREATE_MACHINE, str(cluster.file), "shop-web-2")
    cluster.moorings("apply")

    unfit = "shop-web-1"  # by the names alone, the other one would go
    cluster.lab.client(sys.executable, "-c", CREATE_MACHINE, str(cluster.file), unfit)
    cluster.lab.wait_for("the machine", lambda: cluster.lab.moorings("exec", unfit, "--", "true", check=False).returncode == 0)
    cluster.lab.node(unfit, "sh", "-ec", FOREIGN_CNI)
    cluster.write(cluster.main, web | {"count": 2})
    assert f"{unfit}: containerd would use another CNI plugin's" in cluster.attempt("apply").stderr

    assert f"you lose: the machine {unfit}" in cluster.apply(cluster.main, web)
    assert cluster.ready_nodes() == {"shop-main-1": True, "shop-web-2": True}
    assert len(cluster.lab.cloud()["instances"]) == 2
