"""The metric that counts problems by topic. Servers export it for their cluster, and the chart's pods for themselves."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from enum import StrEnum

from prometheus_client.core import GaugeMetricFamily

from moorings_core.base.entry_points import installed


class Topic(StrEnum):
    """The values of the label `topic`. They are fixed, so that no node or object can add a series."""

    SERVERS = "servers"
    STORE = "store"
    NODES = "nodes"
    CORDONS = "cordons"
    COMPONENTS = "components"
    CERTIFICATES = "certificates"
    SWAPS = "swaps"
    MOVES = "moves"
    CLUSTER_FILE = "cluster file"
    VOLUMES = "volumes"
    FULL_VOLUMES = "full volumes"
    STORAGE = "storage"
    BACKUPS = "backups"
    NO_BACKUPS = "no backups"
    BGP = "bgp"
    ADDRESSES = "addresses"
    CLOUD = "cloud"


OF_COMPONENT = {
    "addresses": Topic.ADDRESSES,
    "backups": Topic.BACKUPS,
    "bgp": Topic.BGP,
    "certificate": Topic.CERTIFICATES,
    "cloud": Topic.CLOUD,
    "full volumes": Topic.FULL_VOLUMES,
    "storage": Topic.STORAGE,
    "store": Topic.STORE,
    "volumes": Topic.VOLUMES,
}


def topic_of(component: str) -> Topic:
    """Return the topic of what a component reports to `problems`."""
    if component in installed("storage"):
        return Topic.STORAGE
    return OF_COMPONENT.get(component, Topic.COMPONENTS)


def problem_counts(topics: Iterable[Topic]) -> GaugeMetricFamily:
    """Return the metric, given the topic of each problem. Topics without a problem have the value 0."""
    counts = Counter(topics)
    family = GaugeMetricFamily("moorings_health_problems", "Problems that need attention", labels=["topic"])
    for topic in Topic:
        family.add_metric([topic.value], counts[topic])
    return family
