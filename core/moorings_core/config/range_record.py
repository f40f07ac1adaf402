"""The record of a cluster's ranges, an annotation beside its stored file. Pure.

The first swap of the ranges writes it. From then on it counts, and not a server's own cluster file, which knows nothing of swaps.
It outlasts a swap that fails, so pods in the ranges of both sides stay connected.
"""

import json
import re
from collections.abc import Sequence
from dataclasses import asdict, replace
from functools import lru_cache
from ipaddress import ip_network

from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object, annotation_of
from moorings_core.ports.ranges import ClusterRanges, RetiredRange, first_of_each_family

RECORD = "moorings.dev/ranges"
RECORD_FIELDS = ("pods", "services", "standby_pods", "offered", "offered_to")
RETIRED = "moorings.dev/retired-pod-ranges"
"""A second annotation, so that users can remove it"""
DEFAULT_SERVICE_CIDR = "kubernetes"
FROM_FILE = "moorings.dev/from-cluster-file"
"""The label of the ServiceCIDRs for further ranges of services.CIDRs"""


def recorded_ranges(config_map: Object | None) -> ClusterRanges | None:
    """Return the record of the cluster's ConfigMap. One that can't be read counts as absent."""
    if not config_map or not annotation_of(config_map, RECORD):
        return None
    return _parse(annotation_of(config_map, RECORD), annotation_of(config_map, RETIRED))


def with_record(config: ClusterConfig, config_map: Object | None) -> ClusterConfig:
    """Return a configuration with all the ranges that are in use."""
    record = recorded_ranges(config_map)
    if record is None:
        return config
    network = replace(config.network, pod_cidrs=record.pods_in_use)
    return replace(config, network=network, services=replace(config.services, cidrs=record.services))


def encode(ranges: ClusterRanges) -> str:
    """Return the value of the annotation RECORD."""
    return json.dumps({name: getattr(ranges, name) for name in RECORD_FIELDS}, separators=(",", ":"))


def encode_retired(retired: Sequence[RetiredRange]) -> str | None:
    """Return the value of the annotation RETIRED, or None if it is to be absent."""
    return json.dumps(list(map(asdict, retired)), separators=(",", ":")) if retired else None


def service_cidr_objects(cidrs: Sequence[str]) -> list[Object]:
    """Return the ServiceCIDRs for services.CIDRs. One holds at most a range of each family. Source: KEP-1880."""
    default = first_of_each_family(cidrs)
    return [_service_cidr({"name": DEFAULT_SERVICE_CIDR}, default), *(further_service_cidr(cidr) for cidr in cidrs if cidr not in default)]


def further_service_cidr(cidr: str) -> Object:
    """Return the ServiceCIDR of one range."""
    return _service_cidr({"name": "moorings-" + re.sub("[.:/]", "-", cidr), "labels": {FROM_FILE: "true"}}, [cidr])


def _service_cidr(metadata: Object, cidrs: list[str]) -> Object:
    return {"apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR", "metadata": metadata, "spec": {"cidrs": cidrs}}


@lru_cache(maxsize=2)
def _parse(text: str, retired: str) -> ClusterRanges | None:
    try:
        tree = json.loads(text)
        lists = {name: tuple(map(str, tree[name])) for name in RECORD_FIELDS}
        ranges = ClusterRanges(**lists, retired=_parse_retired(retired))
        for cidr in (*ranges.pods, *ranges.services, *ranges.standby_pods, *ranges.offered):
            ip_network(cidr)
    except (KeyError, TypeError, ValueError):
        return None
    return ranges if ranges.services else None


def _parse_retired(text: str) -> tuple[RetiredRange, ...]:
    try:
        return tuple(RetiredRange(str(ip_network(str(each["cidr"]))), int(each["until"])) for each in json.loads(text))
    except (KeyError, OverflowError, TypeError, ValueError):
        return ()
