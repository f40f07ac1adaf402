"""The cloud of a lab like GCE opens, with the machines, the load balancer and the disk that the cluster had in it."""

import pytest
from tests.stored_data.copies import opens

from moorings_cloud.gce import disk_claims, paths
from moorings_core.ports.objects import uid_of
from moorings_labs.like.gce import Gce
from moorings_labs.like.instances import Instances
from moorings_labs.platform_record import DAEMON


@pytest.fixture
def cloud(lab_files):
    gce = Gce(lab_files.platform.parameters, ("127.0.0.1", 0))
    gce.restore((lab_files.layout.node_root(DAEMON) / "state").read_bytes())
    return gce


@opens("lab-like-gce")
def test_the_nodes_keep_their_instances(lab_files, cloud):
    record = lab_files.layout.node_root(DAEMON) / "machines.json"
    before = record.stat()
    Instances(lab_files.layout, cloud).adopt(lab_files)
    addresses = {instance.name: instance.nic.ip for instance in cloud.state().instances}
    assert lab_files.platform.like == "gce"
    assert addresses == {name: lab_files.addresses[name] for name in ("server", "node-1")}
    assert record.stat().st_ino == before.st_ino, "the lab has recorded a node as new"


@opens("lab-like-gce")
def test_a_service_keeps_its_load_balancer(stored, cloud):
    [ingress] = stored.json("service.json")["status"]["loadBalancer"]["ingress"]
    [rule] = cloud.double.list("forwardingRules")
    mark = paths.mark_of(rule)
    assert [frontend.address for frontend in cloud.state().frontends] == [ingress["ip"]]
    assert (mark.cluster, mark.stack) == (uid_of(stored.json("kube-system.json")), "default/shop")


@opens("lab-like-gce", since="0.4.0")
def test_a_disk_knows_its_claim(cloud):
    [disk] = (each for each in cloud.double.list("disks") if each["name"].startswith("pvc-"))
    claim = disk_claims.claim_of(disk["labels"])
    assert (claim["namespace"], claim["claim"], claim["volume"]) == ("default", "orders", disk["name"])
