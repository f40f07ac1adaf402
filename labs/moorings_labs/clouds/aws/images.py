"""The public images of the double: Debian 12, by the owner and the names that Debian publishes.

Source: wiki.debian.org/Cloud/AmazonEC2Image/Bookworm. The ids and build numbers are invented.
"""

from __future__ import annotations

from datetime import datetime
from typing import Any

from moto.ec2.models.amis import Ami

from .account import Account
from .rules import patch_property

DEBIAN = "136693071363"
DEBIAN_12 = "ami-0deb12000000a0002"
"""The newest one for x86-64"""
IMAGES = (
    (DEBIAN_12, DEBIAN, "debian-12-amd64-20260202-2", "x86_64"),
    ("ami-0deb12000000a0001", DEBIAN, "debian-12-amd64-20260101-1", "x86_64"),
    ("ami-0deb12000000b0002", DEBIAN, "debian-12-arm64-20260202-2", "arm64"),
    ("ami-0bad12000000a0003", "210987654321", "debian-12-amd64-20260303-3", "x86_64"),  # anyone may publish under any name
)


@patch_property(Ami, "block_device_mappings")
def block_device_mappings(image: Any) -> list[dict[str, object]]:
    """The root volume, with the size of its snapshot: moto's is always 15 GiB."""
    return [{"DeviceName": image.root_device_name, "Ebs": {"SnapshotId": image.ebs_snapshot.id, "VolumeSize": image.ebs_snapshot.size}}]


def publish(double: Account) -> None:
    """Add the images. Their snapshots belong to their owners, so the account does not list them."""
    for image_id, owner, name, architecture in IMAGES:
        image = Ami(
            double.ec2, image_id, name=name, owner_id=owner, public=True, architecture=architecture, virtualization_type="hvm",
            creation_date=datetime.fromisoformat(name.split("-")[3]), root_device_type="ebs", root_device_name="/dev/xvda",
            region_name=f"{double.region}a",
        )  # fmt: skip
        double.ec2.amis[image_id] = image
        double.ec2.snapshots.pop(image.ebs_snapshot.id).size = 8
