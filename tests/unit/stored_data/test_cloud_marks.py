"""The cluster still recognizes the resources and disks that it has marked in a cloud."""

from datetime import UTC, datetime
from types import SimpleNamespace
from xml.etree import ElementTree

from tests.stored_data.copies import opens

from moorings_cloud.aws import tags
from moorings_cloud.aws.disks import EbsDisks
from moorings_cloud.engine import names
from moorings_cloud.gce import disk_claims as gce_claims
from moorings_cloud.gce import paths
from moorings_cloud.libvirt import disk_claims as libvirt_claims
from moorings_cloud.libvirt import disk_names

CLUSTER = "5f0c6f0e-8a4b-4c53-9d57-3b1f6a2e7c90"
DISK = disk_names.VolumeName(disk_names.owner_of(CLUSTER), "disk", disk_names.encode("pvc_orders"))
CLAIM = {"state": "current", "namespace": "shop", "claim": "orders." + "x" * 200}


@opens("cloud-tags")
def test_a_resource_keeps_its_name(stored):
    assert names.name_of("default", "shop", facts=[CLUSTER, "uid-of-shop"], limit=32) == stored.json("marks.json")["name"]


@opens("cloud-tags")
def test_the_tags_on_aws(stored):
    marks = stored.json("marks.json")
    found = marks["aws"]
    assert tags.Owner(CLUSTER, "shop").owns(found)
    assert (found[tags.STACK], found[tags.RESOURCE]) == ("default/shop", marks["name"])
    assert tags.managed("tags", found, found) == {"team": "sales"}


@opens("cloud-tags")
def test_the_description_on_gce(stored):
    marks = stored.json("marks.json")
    assert paths.mark_of({"description": marks["gce"]}) == (CLUSTER, "default/shop", marks["name"])


@opens("cloud-tags")
def test_the_name_of_a_libvirt_disk(stored):
    assert disk_names.parse_name(stored.json("marks.json")["libvirt"]) == DISK


@opens("disk-claims")
def test_the_claim_of_a_disk_on_aws(stored):
    volume = {"VolumeId": "vol-1", "State": "available", "Size": 1, "AvailabilityZone": "a", "CreateTime": datetime(2026, 1, 1, tzinfo=UTC)}
    api = SimpleNamespace(items=lambda *_, **__: [volume | {"Tags": stored.json("marks.json")["aws"]}])
    [disk] = EbsDisks(api, CLUSTER).scan()
    assert disk.claim == CLAIM


@opens("disk-claims")
def test_the_claim_of_a_disk_on_gce(stored):
    assert gce_claims.claim_of(stored.json("marks.json")["gce"]) == CLAIM


@opens("disk-claims")
def test_the_claim_of_a_disk_on_libvirt(stored):
    volumes = [ElementTree.fromstring(xml).findtext("name") for xml in stored.json("marks.json")["libvirt"]]
    assert CLAIM.items() <= libvirt_claims.read(volumes, DISK).items()
