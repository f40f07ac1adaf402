"""What a project has from the beginning: regions, zones, types of machines and disks, the network "default"; and the project itself."""

from .call import Call
from .cloud import VIEW, Cloud
from .documents import Json
from .machine_types import provide
from .operations import timestamp
from .registry import ACTIONS, on

MACHINES = {
    "e2-micro": (2, 1024, 16), "e2-medium": (2, 4096, 16), "e2-standard-2": (2, 8192, 128), "e2-standard-4": (4, 16384, 128),
    "n2-standard-2": (2, 8192, 128), "n2-standard-4": (4, 16384, 128), "n2-standard-8": (8, 32768, 128), "c3-standard-4": (4, 16384, 128),
    "c4-standard-4": (4, 15360, 16), "n4-standard-2": (2, 8192, 16),
}  # fmt: skip
"""{name: (cores, MB of memory, how many disks can be attached)}"""
DISKS = {
    "pd-standard": (500, "10GB-65536GB"), "pd-balanced": (100, "10GB-65536GB"), "pd-ssd": (100, "10GB-65536GB"),
    "pd-extreme": (1000, "500GB-65536GB"), "hyperdisk-balanced": (100, "4GB-65536GB"), "hyperdisk-throughput": (2048, "2048GB-32768GB"),
    "hyperdisk-extreme": (1000, "64GB-65536GB"),
}  # fmt: skip
"""{name: (default size in GB, sizes that it can have)}"""
DEBIAN = "projects/debian-cloud/global/images/family/debian-12"


def fill(cloud: Cloud) -> None:
    """Make what is there from the beginning."""
    for region, zones in cloud.regions.items():
        links = [cloud.links.url(f"zones/{zone}") for zone in zones]
        cloud.make(f"regions/{region}", {"name": region, "description": region, "status": "UP", "zones": links})
        disk_types(cloud, f"regions/{region}")
        for zone in zones:
            fill_zone(cloud, zone, region)
    network = {"name": "default", "autoCreateSubnetworks": True, "routingConfig": {"routingMode": "REGIONAL"}, "mtu": 1460}
    cloud.make("global/networks/default", network)
    cloud.ready("global/networks/default")


def fill_zone(cloud: Cloud, zone: str, region: str) -> None:
    place = {"region": cloud.links.url(f"regions/{region}"), "availableCpuPlatforms": ["Intel Cascade Lake"]}
    cloud.make(f"zones/{zone}", {"name": zone, "description": zone, "status": "UP"} | place)
    disk_types(cloud, f"zones/{zone}")
    for name, (cores, memory, disks) in MACHINES.items():
        machine = {"name": name, "description": name, "guestCpus": cores, "memoryMb": memory, "isSharedCpu": disks < 128}
        more = {"maximumPersistentDisks": disks, "maximumPersistentDisksSizeGb": "263168", "imageSpaceGb": 0, "architecture": "X86_64"}
        cloud.make(f"zones/{zone}/machineTypes/{name}", machine | more)


def disk_types(cloud: Cloud, scope: str) -> None:
    for name, (size, valid) in DISKS.items():
        cloud.make(f"{scope}/diskTypes/{name}", {"name": name, "description": name, "defaultDiskSizeGb": str(size), "validDiskSize": valid})


def is_given(path: str) -> bool:
    """Return whether a resource was there from the beginning, or is an operation or a machine."""
    collection, name = path.split("/")[-2:]
    return collection in ("zones", "regions", "machineTypes", "diskTypes", "operations", "instances") or (
        collection in ("networks", "subnetworks") and name == "default"
    )


@on(VIEW, "regions")
def region_view(cloud: Cloud, path: str, region: Json) -> Json:
    return {"quotas": cloud.quotas.show(region["name"])}


@on(VIEW, "zones")
def zone_view(cloud: Cloud, path: str, zone: Json) -> Json:
    return {"status": "DOWN"} if zone["name"] in cloud.faults.zones_down else {}


@on(ACTIONS, "machineTypes.get")
def machine_type(cloud: Cloud, call: Call) -> Json:
    provide(cloud, call.path)
    cloud.require(call.path)
    return cloud.view(call.path)


@on(ACTIONS, "projects.get")
def project(cloud: Cloud, call: Call) -> Json:
    answer = {"kind": "compute#project", "id": "1", "name": cloud.project, "selfLink": cloud.links.url("").rstrip("/")}
    account = {"defaultServiceAccount": "1-compute@developer.gserviceaccount.com", "defaultNetworkTier": "PREMIUM"}
    metadata = {"kind": "compute#metadata", "fingerprint": "AAAAAAAAAAA="}
    more = {"commonInstanceMetadata": metadata, "quotas": cloud.quotas.show(), "creationTimestamp": timestamp()}
    return answer | account | more


@on(ACTIONS, "projects.getXpnHost")
def shared_network_host(cloud: Cloud, call: Call) -> Json:
    """The project has its own networks."""
    return {"kind": "compute#project"}


@on(ACTIONS, "operations.get")
def get_operation(cloud: Cloud, call: Call) -> Json:
    cloud.require(call.path)
    return cloud.operations.read(call.path)


@on(ACTIONS, "operations.wait")
def wait_operation(cloud: Cloud, call: Call) -> Json:
    cloud.require(call.path)
    return cloud.operations.wait(call.path)


@on(ACTIONS, "operations.delete")
def delete_operation(cloud: Cloud, call: Call) -> Json:
    cloud.require(call.path)
    cloud.store.remove(call.path)
    return {}
