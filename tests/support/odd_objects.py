"""Objects that the API accepts and nobody expects: bodies with fields taken away, emptied or filled in at random, by the kinds' schemas.

What older versions, other servers and users write is like this: valid, and not what the examples look like. The same seed makes the
same objects.
"""

from __future__ import annotations

import copy
import random

from moorings_core.base.scheme.facts import facts
from moorings_core.base.scheme.kinds import built_in
from moorings_core.client.resources import (
    JOBS,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    RESOURCE_QUOTAS,
    SERVICE_ACCOUNTS,
    VOLUME_ATTACHMENTS,
)
from moorings_core.kubernetes.api.bootstrap import create_missing, objects
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import SYSTEM
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from tests.differential.bodies import bodies

DEFINITIONS = facts()["definitions"]
BY_KIND = {tuple(raw["x"]): name for name, raw in DEFINITIONS.items() if "x" in raw}
LEFT_OUT = {
    *("CustomResourceDefinition", "APIService", "FlowSchema", "PriorityLevelConfiguration", "Namespace", "Event", "IPAddress"),
    *("ValidatingWebhookConfiguration", "MutatingWebhookConfiguration", "ValidatingAdmissionPolicy", "MutatingAdmissionPolicy"),
    *("ValidatingAdmissionPolicyBinding", "MutatingAdmissionPolicyBinding"),
}
"""They decide about the objects that come after them"""
APART = {"ResourceQuota": "kube-public", "LimitRange": "kube-public"}
TEXTS = ("a", "x", "True", "False", "Unknown", "Ready", "Running", "Pending", "Failed", "Succeeded", "10.0.0.1", "")
TIMES = ("2026-01-01T00:00:00Z", "2027-01-01T00:00:00Z", None)
OWNERS = {"Job", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet"}
POD_STATUS = {"r": "io.k8s.api.core.v1.PodStatus"}
TRIES = 12


class OddObjects:
    """Fills an API in memory; `nodes` are the names of nodes, made or not."""

    def __init__(self, seed):
        self.random, self.nodes, self.made = random.Random(seed), ["n1", "n2"], []
        self.core = RestStorage(ClusterConfig(), MemoryStore())
        self.client = LocalClient(self.core, SYSTEM)

    async def fill(self, each=6):
        """Make some objects of every kind, then pods, volumes and attachments that refer to them, and quotas that count them."""
        await create_missing(self.client, objects(ClusterConfig(), "", "192.0.2.1", 6443))
        await self.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "default"}})
        kinds = {(kind.resource.api_version, kind.resource.plural): kind.resource for kind in built_in().kinds()}
        for (version, plural, kind, namespaced), body in bodies().items():
            if kind not in LEFT_OUT and (version, plural) in kinds:
                for number in range(each):
                    await self._one(kinds[version, plural], body, f"odd-{number}", namespaced)
        for number in range(each * 6):
            await self._pod(number)
            await self._volume(number)
        for name, scopes in (("all", None), ("idle", ["BestEffort"]), ("ending", ["NotTerminating"])):
            hard = {"pods": "1k"} if scopes else {"pods": "1k", "requests.storage": "1Ti", "services": "1k", "count/jobs.batch": "1k"}
            await self.client.create(
                RESOURCE_QUOTAS, {"metadata": {"name": name, "namespace": "default"}, "spec": {"hard": hard, "scopes": scopes}}
            )

    async def _one(self, resource, body, name, namespaced):
        schema = DEFINITIONS[BY_KIND[resource.group, resource.version, resource.kind]]
        if resource.kind == "Lease" and self.random.random() < 0.5:
            name = self.random.choice(self.nodes)
        metadata = {"name": name, **({"namespace": APART.get(resource.kind, "default")} if namespaced else {})}
        if resource.kind == "Lease":
            metadata["namespace"] = "kube-node-lease"
        if resource.kind == "Node":
            self.nodes.append(name)
        for _ in range(TRIES):
            wanted = copy.deepcopy(body)
            if resource.kind == "Service":
                wanted["spec"].pop("clusterIP", None)
            for _ in range(self.random.randrange(3)):
                self._change(wanted, schema)
            made = await self._create(resource, {**wanted, "metadata": metadata})
            if made is not None:
                self.made.append(made)
                await self._status(resource, metadata, schema["p"].get("status"))
                return

    async def _pod(self, number):
        """Make a pod that some controller may take for its own, on a node that may exist, with a claim."""
        owner = self.random.choice([made for made in self.made if made["kind"] in OWNERS])
        template = owner["spec"].get("template") or {}
        spec = copy.deepcopy(template.get("spec") or {"containers": [{"name": "c", "image": "i"}]})
        if self.random.random() < 0.8:
            spec["nodeName"] = self.random.choice(self.nodes)
        if self.random.random() < 0.5:
            spec["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": self._claim()["metadata"]["name"]}}]
        reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "controller": self.random.random() < 0.9}
        reference |= {field: owner["metadata"][field] for field in ("name", "uid")}
        labels = {**((template.get("metadata") or {}).get("labels") or {}), **self.random.choice(({}, {"pod-template-hash": "x"}))}
        metadata = {"name": f"linked-{number}", "namespace": "default", "labels": labels, "ownerReferences": [reference]}
        if owner["kind"] == JOBS.kind:
            metadata["finalizers"] = ["batch.kubernetes.io/job-tracking"]
            metadata["annotations"] = {"batch.kubernetes.io/job-completion-index": self.random.choice(("0", "x", ""))}
        if await self._create(PODS, {"metadata": metadata, "spec": spec}) is not None:
            await self._status(PODS, metadata, POD_STATUS)
            if self.random.random() < 0.3:
                await self.client.delete(PODS, metadata["name"], "default")

    async def _volume(self, number):
        """Make a volume that may be a claim's, and an attachment of it."""
        claim, name = self._claim(), f"linked-{number}"
        reference = {field: claim["metadata"][field] for field in ("name", "namespace", "uid") if self.random.random() < 0.85}
        source = self.random.choice(({"csi": {"driver": "d.example", "volumeHandle": name}}, {"hostPath": {"path": "/x"}}))
        spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "claimRef": reference, **source}
        await self._create(PERSISTENT_VOLUMES, {"metadata": {"name": name}, "spec": spec})
        if self.random.random() < 0.5:
            key = (claim["metadata"]["name"], claim["metadata"]["namespace"])
            await self._try(self.client.patch(PERSISTENT_VOLUME_CLAIMS, *key, {"spec": {"volumeName": name}}))
        where = self.random.choice(
            ({"persistentVolumeName": name}, {"inlineVolumeSpec": {k: v for k, v in spec.items() if k != "claimRef"}})
        )
        attachment = {"attacher": "d.example", "nodeName": self.random.choice(self.nodes), "source": where}
        await self._create(VOLUME_ATTACHMENTS, {"metadata": {"name": f"csi-{number:064x}"}, "spec": attachment})

    def _claim(self):
        return self.random.choice([made for made in self.made if made["kind"] == "PersistentVolumeClaim"])

    async def _create(self, resource, obj):
        return await self._try(self.client.create(resource, obj))

    async def _status(self, resource, metadata, schema):
        """Write a status that is accepted, if one of some tries is."""
        for _ in range(TRIES if schema else 0):
            patch = {"status": self.value(schema, self.random.choice((0.4, 0.6, 0.8)))}
            if await self._try(self.client.patch(resource, metadata["name"], metadata.get("namespace", ""), patch, subresource="status")):
                return

    @staticmethod
    async def _try(writing):
        try:
            return await writing
        except ApiError as error:
            if error.code >= 500:
                raise
            return None

    def _change(self, body, schema):
        """Take away, empty or fill in one field of a body, at any depth."""
        fields = [(name, field) for name, field in schema.get("p", {}).items() if name not in ("apiVersion", "kind", "metadata", "status")]
        name, field = self.random.choice(fields)
        inner, known = resolved(field), body.get(name)
        if isinstance(known, list) and known and isinstance(known[0], dict):
            inner, known = resolved(inner["i"]), known[0]
        if isinstance(known, dict) and inner.get("p") and self.random.random() < 0.85:
            self._change(known, inner)
        elif name in body and self.random.random() < 0.3:
            del body[name]
        else:
            body[name] = self.value(field, 0.6)

    def value(self, schema, missing, depth=0):
        """Return a value that the schema describes; missing: the share of fields that are left out."""
        if schema.get("r", "").endswith("Quantity"):
            return self.random.choice(("1", "1Gi", "0", "500m"))
        if schema.get("r", "").endswith("IntOrString"):
            return self.random.choice((1, 0, "50%"))
        schema = resolved(schema)
        match schema.get("t"):
            case "object" if "v" in schema:
                names = self.random.sample(("a", "cpu", "storage", "pods"), self.random.randrange(3))
                return {name: self.value(schema["v"], missing, depth + 1) for name in names}
            case "object":
                fields = schema.get("p", {}).items() if depth < 5 else ()
                chosen = [(name, field) for name, field in fields if self.random.random() > missing]
                return {n: None if self.random.random() < 0.05 else self.value(f, missing, depth + 1) for n, f in chosen}
            case "array":
                return [self.value(schema["i"], missing, depth + 1) for _ in range(self.random.randrange(3))]
            case "integer" | "number":
                return self.random.choice((0, 0, 1, 1, 2, 100, -1))
            case "boolean":
                return self.random.random() < 0.5
        if schema.get("f") == "date-time":
            return self.random.choice(TIMES)
        return "YQ==" if schema.get("f") == "byte" else self.random.choice(TEXTS)


def resolved(schema):
    """Return a field's schema with what it refers to."""
    return {**DEFINITIONS[schema["r"]], **schema} if "r" in schema else schema
