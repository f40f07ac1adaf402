"""Node volume limits: how many volumes of each CSI driver a node can attach (CSINode), and whether the driver is installed there.

A volume counts once however many pods of the node use it; one that is still attached though no pod uses it counts, too. A claim
that has no volume yet counts under the provisioner of its class. Source: kube-scheduler's NodeVolumeLimits plugin.
"""

from collections import Counter
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.ports.objects import Key, Object, namespace_of

from .find_matching_volumes import NO_PROVISIONER
from .volume_binding import VolumeView, claim_names

TOO_MANY = "node(s) exceed max volume count"
NO_DRIVER = "{} CSI driver is not installed on the node"

Volumes = dict[str, str]
"""A volume's unique name (driver and handle) to its driver."""


@dataclass(frozen=True, slots=True)
class NodeView:
    """Look-ups of the volumes in use on nodes."""

    csi_node: Callable[[str], Object | None]
    claims_on: Callable[[str, Container[Key]], Collection[Key]]
    """(node, excluded pods) to the claims in use there"""
    attachments_on: Callable[[str], Sequence[Object]]


def volumes_of(claims: Iterable[Key], view: VolumeView) -> Volumes:
    """Return the volumes of those claims that a CSI driver has provisioned or will provision."""
    found = (_volume_of(claim, view) for claim in claims)
    return {f"{driver}/{handle}": driver for driver, handle in found if driver}


def wanted_by(pod: Object, view: VolumeView) -> Volumes:
    """Return the volumes that a pod needs attached to its node."""
    return volumes_of((Key(namespace_of(pod), name) for name in claim_names(pod)), view)


def filter_node(wanted: Volumes, node: str, view: VolumeView, nodes: NodeView, leaving: Container[Key] = ()) -> str:
    """Return why a node can't attach the volumes, or ""; those in use only by pods in `leaving` don't count."""
    if not wanted:
        return ""
    needed, limits, csi_node = set(wanted.values()), {}, nodes.csi_node(node)
    for entry in (csi_node["spec"].get("drivers") or ()) if csi_node is not None else ():
        if entry["name"] in needed:
            needed.discard(entry["name"])
            count = (entry.get("allocatable") or {}).get("count")
            if count is not None:
                limits[entry["name"]] = count
    missing = sorted(driver for driver in needed if must_be_there(driver, view))
    if missing:
        return NO_DRIVER.format(missing[0])
    if not limits:
        return ""
    present = volumes_on(node, view, nodes, leaving)
    counts = Counter((present | wanted).values())
    more = {driver for name, driver in wanted.items() if name not in present}
    return TOO_MANY if any(counts[driver] > limits[driver] for driver in more if driver in limits) else ""


def volumes_on(node: str, view: VolumeView, nodes: NodeView, leaving: Container[Key] = ()) -> Volumes:
    """Return the volumes that count against a node's limits."""
    return volumes_of(nodes.claims_on(node, leaving), view) | _attached(nodes.attachments_on(node), view)


def sources_of(node: str, view: VolumeView, nodes: NodeView) -> Iterator[Key]:
    """Yield the claims, PersistentVolumes and StorageClasses that `volumes_on` reads, whether they exist or not."""
    for key in nodes.claims_on(node, ()):
        yield key
        if claim := view.claim(key.name, key.namespace):
            yield from (Key("", claim["spec"].get("volumeName") or ""), Key("", class_of(claim)))
    for attachment in nodes.attachments_on(node):
        yield Key("", attachment["spec"]["source"].get("persistentVolumeName") or "")


def must_be_there(driver: str, view: VolumeView) -> bool:
    """Whether a driver keeps pods off the nodes where it is not installed."""
    declared = view.driver(driver)
    return declared is not None and bool(declared["spec"].get("preventPodSchedulingIfMissing"))


def _volume_of(key: Key, view: VolumeView) -> tuple[str, str]:
    claim = view.claim(key.name, key.namespace)
    if claim is None:
        return "", ""
    volume = view.volume(claim["spec"].get("volumeName") or "")
    if volume is not None:
        source = volume["spec"].get("csi") or {}
        return source.get("driver", ""), source.get("volumeHandle", "")
    storage_class = view.storage_class(class_of(claim))
    if storage_class is None or storage_class["provisioner"] == NO_PROVISIONER:
        return "", ""
    return storage_class["provisioner"], f"claim {key}"


def _attached(attachments: Sequence[Object], view: VolumeView) -> Volumes:
    found: Volumes = {}
    for attachment in attachments:
        driver = attachment["spec"]["attacher"]
        volume = view.volume(attachment["spec"]["source"].get("persistentVolumeName") or "")
        source = volume["spec"].get("csi") if volume is not None else None
        if source:
            found[f"{driver}/{source['volumeHandle']}"] = driver
    return found
