"""Nothing leaks: a lab that has recovered has no sandbox, link, address or volume that no pod or claim explains."""

from collections.abc import Iterator

from moorings_cni.ipam import GATEWAY_SOURCE
from moorings_cni.journal import Journal
from moorings_core.client.resources import PERSISTENT_VOLUMES, PODS
from moorings_core.kernel.rtnetlink import connect
from moorings_core.ports.objects import name_of, uid_of
from moorings_labs.access import api_objects
from moorings_labs.host import leak_check
from moorings_labs.lab import Lab
from moorings_labs.layout import Layout
from moorings_labs.node import sandboxes

from .judge import Judge

PROMISE = "nothing leaks"


class Leaks(Judge):
    """The search also checks the machine after each lab."""

    promise = PROMISE

    def obstacle(self, healed: float) -> str:
        """Return what is left over."""
        lab = self.stage.lab
        pods = set(map(uid_of, api_objects.list_of(lab, PODS)))
        return "; ".join([*(leak for node in self.stage.inventory.nodes for leak in _of_node(lab, node, pods)), *_of_volumes(lab)])


def allocated_addresses(layout: Layout, node: str) -> int:
    """Return for how many pods a node's journal holds addresses."""
    entries = Journal(layout.node_root(node) / "agent/cni/attachments.journal").load()
    added = {tuple(entry["add"]["key"]) for entry in entries if "add" in entry}
    deleted = {tuple(entry["delete"]) for entry in entries if "delete" in entry}
    return len(added - deleted - {GATEWAY_SOURCE})


def _of_node(lab: Lab, node: str, pods: set[str]) -> Iterator[str]:
    running = sandboxes.running(lab.layout, node)
    for sandbox in running:
        if sandbox.uid not in pods:
            yield f"{node} still runs the deleted pod {sandbox.namespace}/{sandbox.name}"
    if lab.config.network.backend in ("external", "none"):
        return
    networks = sum(bool(sandbox.netns) for sandbox in running)
    uplinks = {link.end(node).name for link in lab.topology.links_of(node)}
    with connect(lab.topology.device(node).netns) as connection:
        links = [link.name for link in connection.links() if link.kind == "veth" and link.name not in uplinks]
    if len(links) > networks:
        yield f"{node} has {networks} pods and the links {', '.join(links)}"
    if (addresses := allocated_addresses(lab.layout, node)) > networks:
        yield f"{node} has {networks} pods and holds addresses for {addresses}"


def _of_volumes(lab: Lab) -> Iterator[str]:
    for volume in api_objects.list_of(lab, PERSISTENT_VOLUMES):
        if volume["status"].get("phase") in ("Released", "Failed") and volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete":
            yield f"the volume {name_of(volume)} has no claim, and is not deleted"
    for resource in leak_check.read():
        if resource.kind == "loop" and resource.lab == lab.layout.id and resource.name.endswith("(deleted)"):
            yield f"the loop device {resource.name}"
