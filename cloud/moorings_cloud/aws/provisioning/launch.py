"""What an instance is launched with. Sources: RunInstances in botocore's model of EC2; wiki.debian.org/Cloud/AmazonEC2Image."""

import inspect
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from moorings_cloud import cloud_init
from moorings_cloud.aws.client import Api, Item, matching
from moorings_cloud.disks.sizes import to_gib
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.ports.machines import POOL_LABEL, SERVER, PoolConfig
from moorings_core.ports.provisioning import ProvisioningContext

from . import authorized_keys
from .blueprint import Blueprint
from .ownership import ROLES, Mark

DEFAULT_TYPE = "t3.medium"
FREE_PLAN_ADVICE = "give the pool a `type` that AWS' free plan allows, such as m7i-flex.large, or change to the paid plan"
DEFAULT_DISK_GIB = 30
DEBIAN_OWNER = "136693071363"
"""Anybody may publish an image under Debian's names, so the owner is part of the search"""
KEYS_COMMAND = "/etc/ssh/moorings-authorized-keys.py"
DEBIAN_ARCHITECTURES = {"x86_64": "amd64", "arm64": "arm64"}


@dataclass(frozen=True, slots=True)
class Placement:
    """Where a machine goes, and as whom: ids of a subnet and of security groups, and the name of an instance profile or ""."""

    subnet: str
    groups: Sequence[str]
    profile: str


class Images:
    """The images of pools, each looked up once. Thread-safe."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._lock = threading.Lock()
        self._images: dict[str, Item] = {}

    def of(self, pool: PoolConfig) -> Item:
        """Return a pool's image. Raises InvalidConfiguration if its type, image and disk don't fit together."""
        with self._lock:
            if pool.name not in self._images:
                try:
                    self._images[pool.name] = self._checked(pool)
                except InvalidConfiguration as error:
                    raise InvalidConfiguration(f"pool {pool.name}: {error}") from None
            return self._images[pool.name]

    def _checked(self, pool: PoolConfig) -> Item:
        kind = pool.type or DEFAULT_TYPE
        types = self._api.call("ec2", "describe_instance_types", InstanceTypes=[kind])["InstanceTypes"]
        architectures = types[0]["ProcessorInfo"]["SupportedArchitectures"]
        names = [f"debian-12-{name}-2*" for architecture, name in DEBIAN_ARCHITECTURES.items() if architecture in architectures]
        debian = {"Owners": [DEBIAN_OWNER], "Filters": matching({"name": names})}
        images = [*self._api.items("ec2", "describe_images", "Images", **({"ImageIds": [pool.image]} if pool.image else debian))]
        if not images:
            raise InvalidConfiguration(f"the region has no image {pool.image or 'of Debian 12'} for {kind}: write the id of one as `image`")
        image: Item = max(images, key=lambda image: image["CreationDate"])
        if image["Architecture"] not in architectures:
            raise InvalidConfiguration(f"the image {image['ImageId']} is for {image['Architecture']}, which {kind} is not")
        if pool.disk_size and to_gib(pool.disk_size) < _root_size(image):
            raise InvalidConfiguration(f"diskSize: the image {image['ImageId']} needs at least {_root_size(image)}Gi")
        return image


def root_volume_gib(pool: PoolConfig, image: Item) -> int:
    """Return the size of a pool's root volumes."""
    return to_gib(pool.disk_size) if pool.disk_size else max(DEFAULT_DISK_GIB, _root_size(image))


def _root_size(image: Item) -> int:
    roots = [mapping for mapping in image.get("BlockDeviceMappings") or () if mapping["DeviceName"] == image["RootDeviceName"]]
    return int(roots[0]["Ebs"]["VolumeSize"]) if roots else 0


def arguments(context: ProvisioningContext, mark: Mark, name: str, pool: PoolConfig, image: Item, placement: Placement) -> Item:
    """Return the arguments of RunInstances, except for the client token. Pure."""
    blueprint = Blueprint(context.config)
    disk = {"VolumeSize": root_volume_gib(pool, image), "VolumeType": "gp3", "Encrypted": True, "DeleteOnTermination": True}
    interface = {"DeviceIndex": 0, "SubnetId": placement.subnet, "Groups": [*placement.groups], "DeleteOnTermination": True}
    public = blueprint.external_addresses and SERVER not in pool.roles  # a server gets an Elastic IP address once it runs
    tags = {**blueprint.cluster_tags, POOL_LABEL: pool.name, ROLES: " ".join(pool.roles)}
    kinds = ("instance", "volume", "network-interface", *(("spot-instances-request",) if pool.spot else ()))
    spot = {"MarketType": "spot", "SpotOptions": {"SpotInstanceType": "persistent", "InstanceInterruptionBehavior": "stop"}}
    return {
        "MinCount": 1,
        "MaxCount": 1,
        "ImageId": image["ImageId"],
        "InstanceType": pool.type or DEFAULT_TYPE,
        "BlockDeviceMappings": [{"DeviceName": image["RootDeviceName"], "Ebs": disk}],
        "NetworkInterfaces": [{**interface, "AssociatePublicIpAddress": public}],
        "MetadataOptions": {"HttpTokens": "required", "HttpPutResponseHopLimit": 1},  # one hop: the host, but no pod behind it
        "UserData": cloud_init.user_data(cloud_init.cloud_config(name, context.ssh_user, context.public_key, "/dev/console", _key_files())),
        "TagSpecifications": mark.specifications(name, *kinds, more=tags),
        **({"IamInstanceProfile": {"Name": placement.profile}} if placement.profile else {}),
        **({"InstanceMarketOptions": spot} if pool.spot else {}),
    }


def _key_files() -> list[dict[str, str]]:
    """Return what has sshd accept keys from EC2 Instance Connect. The first setting counts, so an image's own command stays in use."""
    settings = f"AuthorizedKeysCommand /usr/bin/python3 -I {KEYS_COMMAND} 169.254.169.254 %u\nAuthorizedKeysCommandUser nobody\n"
    return [
        {"path": KEYS_COMMAND, "permissions": "0644", "content": inspect.getsource(authorized_keys)},
        {"path": "/etc/ssh/sshd_config.d/90-moorings.conf", "permissions": "0644", "content": settings},
    ]


def deviations(instance: Item, disk_gib: int, pool: PoolConfig) -> Iterator[str]:
    """Yield what an instance has in place of its pool's values. The default image changes over time, and the default size with it."""
    if instance["InstanceType"] != (pool.type or DEFAULT_TYPE):
        yield f"the type {instance['InstanceType']}"
    if pool.image and instance["ImageId"] != pool.image:
        yield f"the image {instance['ImageId']}"
    if pool.disk_size and disk_gib and disk_gib != to_gib(pool.disk_size):
        yield f"a disk of {disk_gib}Gi"
    is_spot = instance.get("InstanceLifecycle") == "spot"
    if is_spot != pool.spot:
        yield f"spot: {str(is_spot).lower()}"
