"""Data disks that outlive their cluster. They carry only its UID, so a deletion labels them with its name."""

import uuid

from moorings_cloud.engine.names import name_of
from moorings_cloud.gce.api import Api, Request
from moorings_cloud.gce.disk_parameters import OWNER_LABEL, is_owned
from moorings_cloud.gce.disk_reads import path_of
from moorings_cloud.gce.paths import Json, mark_of
from moorings_core.ports.provisioning import KeptDisks

from .blueprint import Blueprint

KEPT_LABEL = "moorings_kept"


def mark(api: Api, blueprint: Blueprint) -> None:
    """Label the cluster's disks. Raises CloudError."""
    value = _label_value(blueprint, blueprint.uid)
    for disk in api.reachable("disks", filter=f'labels.{OWNER_LABEL} = "{blueprint.uid}"').items:
        if is_owned(disk, blueprint.uid) and _label(disk, KEPT_LABEL) != value:
            path = path_of(disk, api.project)
            body = {"labels": disk["labels"] | {KEPT_LABEL: value}, "labelFingerprint": disk["labelFingerprint"]}
            scope = "zone" if disk.get("zone") else "region"
            fields = {**path.place.fields(), "resource": path.name, f"{scope}_set_labels_request_resource": body}
            api.write(path.service, "set_labels", Request(str(uuid.uuid4())), **fields)


def find(api: Api, blueprint: Blueprint) -> KeptDisks:
    """Return the owners of disks and snapshots that have no machine, and no disk attached to any. Raises CloudError."""
    items = [*api.list_all("disks", "aggregated_list"), *api.list_all("snapshots")]
    alive = {
        mark_of(instance).cluster.partition("/")[2] for instance in api.machines("name,description").complete(blueprint.settings.region)
    }
    alive |= {_label(item, OWNER_LABEL) for item in items if item.get("users")}
    labels: dict[str, set[str]] = {}
    for item in items:
        if (uid := _label(item, OWNER_LABEL)) and uid not in alive:
            labels.setdefault(uid, set()).add(_label(item, KEPT_LABEL))
    named = [uid for uid, values in labels.items() if _label_value(blueprint, uid) in values]
    return KeptDisks(named, unnamed=[uid for uid, values in labels.items() if values == {""}])


def _label(item: Json, key: str) -> str:
    return str(item.get("labels", {}).get(key, ""))


def _label_value(blueprint: Blueprint, uid: str) -> str:
    """The UID is part of it, so that the label stops counting when a disk is handed to another cluster."""
    name = blueprint.config.name
    return name_of(name, facts=[name, blueprint.settings.region, uid], limit=63, prefix="")
