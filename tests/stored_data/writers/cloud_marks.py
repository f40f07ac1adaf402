"""Calls the functions that give resources of clouds the names and tags by which the cluster finds them again."""

from types import SimpleNamespace

from moorings_cloud.aws import tags
from moorings_cloud.engine import model, names
from moorings_cloud.gce import paths
from moorings_cloud.libvirt import disk_names

from .common import module, save_json, since

CLUSTER = "5f0c6f0e-8a4b-4c53-9d57-3b1f6a2e7c90"
DISK = disk_names.VolumeName(disk_names.owner_of(CLUSTER), "disk", disk_names.encode("pvc_orders"))
CLAIM = {"state": "current", "namespace": "shop", "claim": "orders." + "x" * 200}
"""The name is too long for one label of GCE, and for one name of libvirt"""


def write_tags() -> None:
    """Write the marks of a Service's resources, and the name of a disk."""
    name = names.name_of("default", "shop", facts=[CLUSTER, "uid-of-shop"], limit=32)
    balancer = model.Resource(type="load-balancer", name=name, stack="default/shop", spec={"tags": {"team": "sales"}})
    marks = {
        "name": name,
        "aws": tags.Owner(CLUSTER, "shop").tags(balancer, {"tags": ["team"]}),
        "gce": paths.Mark(CLUSTER, "default/shop", name).description,
        "libvirt": str(DISK),
    }
    save_json("cloud-tags/marks.json", marks)


def write_disk_claims() -> None:
    """Write the record of a disk's claim, as each cloud gets it."""
    save_json("disk-claims/marks.json", {"aws": aws_tags(), "gce": gce_labels(), "libvirt": libvirt_volumes()})


def aws_tags() -> list[dict[str, str]]:
    """Return the tags that EC2 is asked to give a volume."""
    created = []
    disks = module("moorings_cloud.aws.disks").EbsDisks

    def call(service: str, operation: str, **arguments) -> None:
        created.extend(arguments["Tags"])

    volume = {"VolumeId": "vol-1", "State": "available", "Tags": tags.pairs({tags.CLUSTER: CLUSTER})}
    api = SimpleNamespace(call=call, items=lambda *_, **__: [volume])
    disks(api, CLUSTER).record_claim("vol-1", CLAIM)
    return created


def gce_labels() -> dict[str, str]:
    """Return the labels of a disk."""
    return module("moorings_cloud.gce.disk_claims").with_claim({"team": "sales"}, CLAIM)


def libvirt_volumes() -> list[str]:
    """Return the XML of the empty volumes that libvirt is asked to create beside a disk."""
    created = []
    module("moorings_cloud.libvirt.disk_claims").write(SimpleNamespace(listAllVolumes=list, createXML=created.append), DISK, CLAIM)
    return created


write_tags()
if since("0.4.0"):
    write_disk_claims()
