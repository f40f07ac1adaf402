"""Machine types and public images. Google has thousands of types, so one is made when a call first names it.

Sources: "Machine families resource and comparison guide", "Live migration process" (Limitations) and "Operating system details" in
Compute Engine's docs. A size that a series lacks, such as e2-standard-6, passes here.
"""

import re

from .cloud import Cloud
from .disk_rules import SUPPORTED
from .documents import Json
from .errors import GceError

NAME = re.compile(
    r"(?P<series>[a-z0-9]+)-(?:(?:standard|high(?:mem|cpu))-(?P<cores>1|\d*[02468])(?:-lssd|-metal)?"
    r"|custom-(?P<custom>\d+)-\d+|(?:high|ultra|mega)gpu-(?P<gpus>\d+)g|micro|small|medium)"
)
ARM = ("t2a", "c4a", "n4a")
WITH_GPUS = ("a2", "a3", "g2")
PUBLIC_IMAGE = re.compile(
    r"projects/(debian-cloud/global/images/family/debian-1[23](-arm64)?"
    r"|ubuntu-os-cloud/global/images/family/ubuntu-2[46]04-lts-(amd64|arm64))"
)
"""Images that everybody may use, each of 10 GB"""


def provide(cloud: Cloud, path: str) -> None:
    """Make the machine type at "zones/ZONE/machineTypes/NAME", if there can be one."""
    zone, _, name = path.rpartition("/machineTypes/")
    match = NAME.fullmatch(name)
    if not match or match["series"] not in SUPPORTED or cloud.store.get(path) or not cloud.store.get(zone):
        return
    cores = int(match["cores"] or match["custom"] or 0) or 12 * int(match["gpus"] or 0) or 2
    machine: Json = {"name": name, "guestCpus": cores, "memoryMb": 4096 * cores, "maximumPersistentDisks": 128}
    machine["architecture"] = "ARM64" if match["series"] in ARM else "X86_64"
    if match["series"] in WITH_GPUS:
        machine["accelerators"] = [{"guestAcceleratorCount": int(match["gpus"] or 1), "guestAcceleratorType": "nvidia"}]
    cloud.make(path, machine)


def check_instance(machine_type: Json, instance: Json) -> None:
    """Raise GceError if a new instance's scheduling or public image does not fit its type."""
    if instance["scheduling"]["onHostMaintenance"] == "MIGRATE":
        if machine_type.get("accelerators"):
            raise GceError(400, "badRequest", "Instances with guest accelerators do not support live migration.")
        if machine_type["name"].endswith("-metal"):
            raise GceError(400, "badRequest", "Bare metal instances do not support live migration.")
    image = instance["disks"][0].get("initializeParams", {}).get("sourceImage", "")
    if machine_type["name"].endswith("-metal") and "/family/debian-12" in image:
        # Google may accept the call, but the machine would have no network.
        raise GceError(400, "badRequest", "Bare metal instances need an image with the guest OS feature IDPF.")
    architecture = "ARM64" if image.endswith("-arm64") else "X86_64"
    if PUBLIC_IMAGE.search(image) and architecture != machine_type["architecture"]:
        message = f"Requested boot disk architecture ({architecture}) is not compatible with machine type architecture"
        raise GceError(400, "invalidResourceUsage", f"Invalid resource usage: '{message} ({machine_type['architecture']}).'.")
