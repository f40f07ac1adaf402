"""Admission plugin PodTopologyLabels: pods get the zone and region of their node as labels."""

from collections.abc import Mapping

from moorings_core.ports.objects import Key, Object, labels_of

from .attributes import Attributes
from .plugin import ClusterView, PluginStep

TOPOLOGY = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")


def label_binding(cluster: ClusterView, a: Attributes) -> None:
    """Give a pod the zone and region of the node that it is bound to."""
    target = a.new.get("target") or {}
    found = _topology(cluster, target.get("name", "")) if target.get("kind") == "Node" else {}
    if found:
        a.object = _labelled(a.new, found)


def label_pod(cluster: ClusterView, a: Attributes) -> None:
    """Give a pod that is created on a node the zone and region of that node."""
    name = a.new["spec"].get("nodeName")
    if name and (found := _topology(cluster, name)):
        a.object = _labelled(a.new, found)


def _topology(cluster: ClusterView, node: str) -> Mapping[str, str]:
    found = cluster.cache.collection("", "nodes").get(Key("", node))
    labels = labels_of(found.object) if found is not None else {}
    return {key: labels[key] for key in TOPOLOGY if key in labels}


def _labelled(obj: Object, labels: Mapping[str, str]) -> Object:
    metadata = obj.get("metadata") or {}
    return {**obj, "metadata": {**metadata, "labels": {**(metadata.get("labels") or {}), **labels}}}


LABELS = (
    PluginStep("PodTopologyLabels", label_binding, ("CREATE",), ("", "pods"), ("binding",)),
    PluginStep("PodTopologyLabels", label_pod, ("CREATE",), ("", "pods")),
)
