"""Secrets of CSI drivers: which ones a node's agent may read to provision, snapshot and delete volumes there.

Those are the secrets that classes, volumes and snapshots of these drivers name, if the node is involved. Drivers with their own
sidecar containers are excluded: the sidecars' secrets are not for every node. A driver has to be declared by a CSIDriver, which no node can
write, and what a node writes names no other secrets than class and claim do: see NodeRestriction.
"""

from collections.abc import Iterator

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.ports.objects import Key, Object, finalizers_of, name_of, spec_of

from .node_view import INTENT, SNAPSHOT, STORAGE, NodeView


def is_of_driver(view: NodeView, secret: Key) -> bool:
    """Whether a driver of the node needs a secret."""
    drivers = set(_drivers(view))
    if not drivers:
        return False
    for volume in view.indexes.volumes_by_secret.find(secret):
        if (volume["spec"].get("csi") or {}).get("driver") in drivers and view.has(volume):
            return True
    for content in view.indexes.contents_by_secret.find(secret) + view.indexes.group_contents_by_secret.find(secret):
        if content["spec"]["driver"] in drivers and view.has_content(content):
            return True
    return secret in _of_listings(view, drivers) or secret in _of_claims(view, drivers)


def _of_listings(view: NodeView, drivers: set[str]) -> Iterator[Key]:
    for stored in view.cache.collection(SNAPSHOT, "volumesnapshotclasses").select():
        chosen, parameters = stored.object, stored.object.get("parameters") or {}
        if chosen["driver"] not in drivers or not _names(csi_secrets.SNAPSHOTTER_LIST, parameters):
            continue
        for content in view.indexes.contents_by_class.find(name_of(chosen)):
            try:
                yield from filter(None, [csi_secrets.for_listing(content, parameters)] if view.has_content(content) else ())
            except ValueError:
                continue


def _of_claims(view: NodeView, drivers: set[str]) -> Iterator[Key]:
    """Yield the secrets for provisioning the claims whose selected node this is."""
    for claim in view.indexes.claims_by_node.find(view.node):
        if claim["spec"].get("volumeName") and INTENT not in finalizers_of(claim):
            continue
        chosen = view.find(STORAGE, "storageclasses", class_of(claim))
        if chosen.get("provisioner") not in drivers:
            continue
        try:
            yield from filter(None, [csi_secrets.of_claim(csi_secrets.PROVISIONER, chosen.get("parameters") or {}, claim)])
        except ValueError:
            continue


def _names(kind: str, parameters: Object) -> bool:
    return f"{csi_secrets.PREFIX}{kind}-secret-name" in parameters


def _drivers(view: NodeView) -> Iterator[str]:
    spec = spec_of(view.find(STORAGE, "csinodes", view.node))
    for entry in spec.get("drivers") or ():
        if view.find(STORAGE, "csidrivers", entry["name"]) and view.replaces_sidecars(entry["name"]):
            yield entry["name"]
