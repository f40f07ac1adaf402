"""How many volumes an instance can have, and on which of its EBS cards a new one goes.

Sources: EbsInfo of DescribeInstanceTypes; what counts towards it: Amazon EBS volume limits, in the EBS user guide.
"""

import random
from collections import Counter
from collections.abc import Mapping
from typing import Any

from .client import Api, Item, matching
from .disk_reads import Reads, read_tags
from .tags import CLUSTER

# Where EC2 doesn't say: instances on Xen have volumes apart from network interfaces, others share one limit
XEN_LIMIT = 39
NITRO_LIMIT = 27


class Limits:
    """Types are read once."""

    def __init__(self, api: Api, reads: Reads) -> None:
        self._api, self._reads = api, reads
        self._types: dict[str, Item] = {}

    def count(self, instance: Item) -> int:
        """Return how many volumes can be attached beside those that aren't ours. At least 1: Kubernetes takes 0 for no limit."""
        attached = [each["Ebs"]["VolumeId"] for each in instance.get("BlockDeviceMappings") or () if "Ebs" in each]
        ours = sum(1 for each in self._reads.volumes(attached) if CLUSTER in read_tags(each))
        return limit_of(self._type(instance), len(attached) - ours, len(instance.get("NetworkInterfaces") or ()))

    def card(self, instance: Item) -> Mapping[str, Any]:
        """Return the argument for AttachVolume that takes the card with the fewest volumes, or nothing where there is only one."""
        cards = (self._type(instance).get("EbsInfo") or {}).get("MaximumEbsCards") or 1
        if cards < 2:
            return {}
        used = Counter(each.get("Ebs", {}).get("EbsCardIndex") or 0 for each in instance.get("BlockDeviceMappings") or ())
        return {"EbsCardIndex": min(range(cards), key=lambda index: (used[index], random.random()))}

    def _type(self, instance: Item) -> Item:
        name = instance["InstanceType"]
        if name not in self._types:
            found = list(self._api.items("ec2", "describe_instance_types", "InstanceTypes", Filters=matching({"instance-type": [name]})))
            self._types[name] = found[0] if found else {}
        return self._types[name]


def limit_of(kind: Mapping[str, Any], others: int, interfaces: int) -> int:
    """Return the limit for an instance type. others: volumes that always count; interfaces: network interfaces, which may count too."""
    info = kind.get("EbsInfo") or {}
    if kind.get("Hypervisor") == "xen":
        most, shared = XEN_LIMIT, False
    else:
        most = info.get("MaximumEbsAttachments") or NITRO_LIMIT
        shared = info.get("AttachmentLimitType", "shared") == "shared"
    return max(most - others - (max(interfaces - 1, 0) if shared else 0), 1)
