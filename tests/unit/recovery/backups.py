"""Backups of small clusters, in the store's own format."""

import io
import json

from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.client import resources
from moorings_core.clusters.recovery.archive import Archive
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.kubernetes.api.cache.watch_cache import put_record, store_key
from moorings_core.kubernetes.store import backup
from moorings_core.kubernetes.store.encryption import EncryptedStore
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.objects import Resource, key_of
from moorings_core.swaps.choice import config_of
from moorings_testing import builders
from tests.support.pods import claim_volumes

IMAGE = "image.csi.moorings.dev"
CREATED = "2026-01-01T00:00:00Z"
METAL = "metadata: {name: shop}\nmachines: {hosts: [{address: a, roles: [server, node]}]}\n"
GCE = METAL + "cloud: {backend: gce}\nstorage: [{name: disks, backend: gce, default: true}]\n"
KINDS = {value.kind: value for value in vars(resources).values() if isinstance(value, Resource)}


def named(kind, name, namespace="", metadata=None, **parts):
    return {"kind": kind, "metadata": {"name": name, **({"namespace": namespace} if namespace else {}), **(metadata or {})}, **parts}


def bound(name, node="", *, driver=IMAGE, is_provisioned=True):
    """Return a claim and its volume."""
    claim = builders.claim(name, storage_class="local", volume=f"pv-{name}")
    annotations = {"pv.kubernetes.io/provisioned-by": driver} if is_provisioned else {}
    volume = builders.volume(f"pv-{name}", driver=driver, claim=claim, metadata={"annotations": annotations, "creationTimestamp": CREATED})
    if node:
        rule = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}
        volume["spec"]["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [rule]}]}}
    return claim, volume


def pod(name, node, *claims, owner="StatefulSet"):
    owners = [{"apiVersion": "apps/v1", "kind": owner, "name": name, "uid": f"owner-{name}", "controller": True}] if owner else []
    return builders.pod(name, node=node, ready=True, volumes=claim_volumes(claims), metadata={"ownerReferences": owners})


async def archive_of(directory, *objects, text=METAL, nodes="abc"):
    inventory = {node: json.dumps({"format": 1, "address": f"{node}.example", "pool": "", "labels": {}, "taints": []}) for node in nodes}
    everything = [
        named("Namespace", "kube-system"),
        named("ConfigMap", "moorings", "kube-system", data={"cluster.yaml": text}),
        named("ConfigMap", "moorings-machines", "kube-system", data=inventory),
        *(obj for entry in config_of(text).storage for _, obj in storage_objects(entry)),
        *map(builders.node, nodes),
        *objects,
    ]
    store = EncryptedStore(MemoryStore(), Keyring.load_or_create(directory / "encryption.json"), ["core/secrets/", "core/pods/"])
    for obj in everything:
        resource = KINDS[obj["kind"]]
        metadata = {"uid": f"uid-{obj['metadata']['name']}", "creationTimestamp": CREATED} | obj["metadata"]
        await store.commit([put_record(store_key(resource.group, resource.plural, key_of(obj)), obj | {"metadata": metadata}, None)])
    file = io.BytesIO()
    backup.write(await store.inner.list(""), directory, file)
    return await Archive.open(file.getvalue())
