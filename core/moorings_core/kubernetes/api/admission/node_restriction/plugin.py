"""NodeRestriction: an agent may write only its own Node and the pods on it. Source: upstream's NodeRestriction admission plugin.

Parts of the node that share the agent's credentials write more than upstream's kubelet does: for CSI drivers (`volumes`,
`snapshots`), and for the network, DNS and addresses of load balancers (`network`). Each kind that a rule for nodes names has a
check here or in an extension; what an administrator grants to nodes beyond that is not checked.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from moorings_core.base.component_helpers.pod_references import config_maps, secrets
from moorings_core.base.pki import renewal
from moorings_core.base.scheme.warnings.common import quoted
from moorings_core.kubernetes.api.access.attributes import Attributes, Authorizer, forbidden
from moorings_core.kubernetes.api.access.node_authorizer import LEASES, MIRROR, NODES, PREFIX
from moorings_core.kubernetes.api.access.node_view import NodeIndexes, NodeView
from moorings_core.kubernetes.api.admission.extensions import NodeCheck, node_check
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.objects import Key, Object, Resource, labels_of, name_of, namespace_of, spec_of, status_of, uid_of
from moorings_core.ports.simulation import SIMULATED

from . import gateway, network, snapshots, tunnel_identity, volumes
from .snapshots import GROUP_SNAPSHOT, VOLUME_SNAPSHOT

OWN_LABELS = {
    *(f"{prefix}kubernetes.io/{name}" for prefix in ("", "beta.") for name in ("os", "arch")),
    "kubernetes.io/hostname",
    *(f"{prefix}/{part}" for prefix in ("topology.kubernetes.io", "failure-domain.beta.kubernetes.io") for part in ("zone", "region")),
    *(f"{prefix}.kubernetes.io/instance-type" for prefix in ("node", "beta")),
}
AUDIENCE_VERB = "request-serviceaccounts-token-audience"
RESERVED = "node-restriction.kubernetes.io"


@dataclass(frozen=True, slots=True)
class NodeRestriction:
    """The guard of a node's request. access: authorizes audiences that a pod does not name; None: none are allowed."""

    cache: WatchCache
    node: str
    indexes: NodeIndexes
    access: Authorizer | None = None

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Refuse writes to objects that are not the node's own. Raises Forbidden."""
        place, obj = (resource.group, resource.plural), new if new is not None else old
        if obj is None:
            return
        why = ""
        if own := _CHECKS.get(place):
            why = own(self, operation, subresource, new or {}, old or {})
        elif part := _PARTS.get(place) or node_check(place):
            why = part(self._view, operation, subresource, new or {}, old or {})
        if why:
            raise forbidden(resource.group, resource.plural, obj["metadata"].get("name", ""), why)

    @property
    def _view(self) -> NodeView:
        return NodeView(self.cache, self.node, self.indexes)

    def _pod(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        who = f"node {quoted(self.node)}"
        match subresource, operation:
            case "", "CREATE":
                return self._mirror_pod(new)
            case "", "DELETE":
                return "" if self._is_on(old) else f"{who} can only delete pods with spec.nodeName set to itself"
            case "status", "UPDATE" if not self._is_on(old):
                return f"{who} can only update pod status for pods with spec.nodeName set to itself"
            case "status", "UPDATE":
                return self._pod_status(new, old)
            case "eviction", "CREATE":
                return "" if self._is_on(old) else f"node {self.node} can only evict pods with spec.nodeName set to itself"
            case "", _:
                return f'unexpected operation "{operation}", {who} can only create and delete mirror pods'
        return f"unexpected pod subresource {quoted(subresource)}, only 'status' and 'eviction' are allowed"

    def _mirror_pod(self, pod: Object) -> str:
        who, metadata, spec = f"node {quoted(self.node)}", pod["metadata"], spec_of(pod)
        if MIRROR not in (metadata.get("annotations") or {}):
            return f'pod does not have "{MIRROR}" annotation, {who} can only create mirror pods'
        if spec.get("nodeName") != self.node:
            return f"{who} can only create pods with spec.nodeName set to itself"
        owners = metadata.get("ownerReferences") or []
        if len(owners) > 1:
            return f"{who} can only create pods with a single owner reference set to itself"
        if not owners or (owners[0].get("apiVersion"), owners[0].get("kind"), owners[0].get("name")) != ("v1", "Node", self.node):
            return f"{who} can only create pods with an owner reference set to itself"
        if not owners[0].get("controller"):
            return f"{who} can only create pods with a controller owner reference set to itself"
        if owners[0].get("blockOwnerDeletion"):
            return f"{who} must not set blockOwnerDeletion on an owner reference"
        stored = self.cache.collection("", "nodes").get(Key("", self.node))
        uid = uid_of(stored.object) if stored else ""
        if owners[0].get("uid") != uid:
            return f"node {self.node} UID mismatch: expected {owners[0].get('uid')} got {uid}"
        refers = _refers(spec)
        return f"{who} can not create pods that reference {refers}" if refers else ""

    def _pod_status(self, new: Object, old: Object) -> str:
        if labels_of(new) != labels_of(old):
            return f"node {quoted(self.node)} cannot update labels through pod status"
        given, had = status_of(new), status_of(old)
        for part, words in (
            ("resourceClaimStatuses", "resource claim statues"),
            ("extendedResourceClaimStatus", "extended resource claim status"),
            ("nodeAllocatableResourceClaimStatuses", "node allocatable resource claim statuses"),
        ):
            if (given.get(part) or None) != (had.get(part) or None):
                return f"node {quoted(self.node)} cannot update {words}"
        return ""

    def _is_on(self, pod: Object) -> bool:
        return bool(spec_of(pod).get("nodeName") == self.node)

    def _node(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        who, obj = f"node {quoted(self.node)}", new or old
        if obj["metadata"].get("name") != self.node:
            return f"{who} is not allowed to modify node {quoted(obj['metadata'].get('name', ''))}"
        if operation == "DELETE":
            return ""
        metadata, before = new["metadata"], old.get("metadata", {})
        if operation == "UPDATE":
            if (spec_of(new).get("taints") or []) != (spec_of(old).get("taints") or []):
                return f"{who} is not allowed to modify taints"
            if (metadata.get("ownerReferences") or []) != (before.get("ownerReferences") or []):
                return f"{who} is not allowed to modify ownerReferences"
        if why := network.announced_ranges(self._view, new, old) or tunnel_identity.taken(self._view, new, old):
            return f"{who} {why}"
        labels, had = metadata.get("labels") or {}, before.get("labels") or {}
        if operation == "UPDATE" and (why := gateway.selector_labels(self._view, labels, had)):
            return f"{who} {why}"
        changed = sorted(k for k in {*labels, *had} if labels.get(k) != had.get(k) and is_reserved_label(k))
        if not changed:
            return ""
        listed = ", ".join(changed)
        return (
            f"{who} is not allowed to set the following labels: {listed}"
            if operation == "CREATE"
            else f"is not allowed to modify labels: {listed}"
        )

    def _account(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        if (operation, subresource) != ("CREATE", "token"):
            return ""
        reference = spec_of(new).get("boundObjectRef") or {}
        if (reference.get("apiVersion"), reference.get("kind")) != ("v1", "Pod") or not reference.get("name"):
            return "node requested token not bound to a pod"
        if not reference.get("uid"):
            return "node requested token with a pod binding without a uid"
        stored = self.cache.collection("", "pods").get(Key(namespace_of(new), reference["name"]))
        if stored is None:
            return f'pods "{reference["name"]}" not found'
        if uid_of(stored.object) != reference["uid"]:
            text = f"the UID in the bound object reference ({reference['uid']}) does not match the UID in record. "
            return text + "The object might have been deleted and then recreated"
        if not self._is_on(stored.object):
            return "node requested token bound to a pod scheduled on a different node"
        return self._audience(new, stored.object)

    def _audience(self, request: Object, pod: Object) -> str:
        audiences = request["spec"].get("audiences") or [""]
        if len(audiences) > 1:
            return "node may only request 0 or 1 audiences"
        sources = [s for v in pod["spec"].get("volumes") or () for s in (v.get("projected") or {}).get("sources") or ()]
        tokens = [s["serviceAccountToken"] for s in sources if s.get("serviceAccountToken") is not None]
        if audiences[0] in {token.get("audience", "") for token in tokens} | self._of_drivers(pod) or self._is_granted(
            request, audiences[0]
        ):
            return ""
        return f"system:node:{self.node} is not authorized to request tokens for audience {quoted(audiences[0])}"

    def _is_granted(self, request: Object, audience: str) -> bool:
        """Whether nodes are authorized to request tokens of an account for an audience."""
        if self.access is None:
            return False
        user, metadata = User(f"{PREFIX}{self.node}", (NODES, "system:authenticated")), request["metadata"]
        account, namespace = metadata.get("name", ""), metadata.get("namespace", "")
        return self.access.decide(Attributes(user, AUDIENCE_VERB, "", audience, namespace=namespace, name=account)).allowed

    def _of_drivers(self, pod: Object) -> set[str]:
        """Return the audiences that the drivers of a pod's volumes ask for."""
        drivers = set()
        for volume in pod["spec"].get("volumes") or ():
            drivers.add((volume.get("csi") or {}).get("driver", ""))
            name = (volume.get("persistentVolumeClaim") or {}).get("claimName", "")
            if volume.get("ephemeral"):
                name = f"{name_of(pod)}-{volume['name']}"
            claim = self._spec("", "persistentvolumeclaims", Key(namespace_of(pod), name))
            drivers.add((self._spec("", "persistentvolumes", Key("", claim.get("volumeName") or "")).get("csi") or {}).get("driver", ""))
        requests = [r for d in drivers for r in self._spec("storage.k8s.io", "csidrivers", Key("", d)).get("tokenRequests") or ()]
        return {request.get("audience", "") for request in requests}

    def _spec(self, group: str, plural: str, key: Key) -> Object:
        stored = self.cache.collection(group, plural).get(key)
        return {} if stored is None else spec_of(stored.object)

    def _lease(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        metadata = (new or old)["metadata"]
        namespace, name = metadata.get("namespace", ""), metadata.get("name", "")
        if namespace == network.SYSTEM and name.startswith(network.election_prefixes()):
            return network.election(self._view, operation, new, old)
        if namespace != LEASES:
            return f'can only access leases in the "{LEASES}" system namespace'
        return "" if name == self.node else "can only access node lease with the same name as the requesting node"

    def _csi_node(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        name = (new or old)["metadata"].get("name")
        return "" if name == self.node else "can only access CSINode with the same name as the requesting node"

    def _slice(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        if spec_of(new or old).get("nodeName") == self.node:
            return ""
        return f"can only {operation.lower()} ResourceSlice with the same NodeName as the requesting node"

    def _signing_request(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        if spec_of(new).get("signerName") == renewal.SIGNER and not self._view.find("", "nodes", self.node):
            return f"node {quoted(self.node)} is not registered, so it cannot renew its certificate"
        return ""

    def _certificate(self, operation: str, subresource: str, new: Object, old: Object) -> str:
        if operation != "CREATE" or subresource:
            return f"unexpected operation {operation}" if operation != "CREATE" else f"unexpected subresource {subresource}"
        spec, namespace = spec_of(new), namespace_of(new)
        if spec.get("nodeName") != self.node:
            given = quoted(spec.get("nodeName", ""))
            return f"PodCertificateRequest.Spec.NodeName={given}, which is not the requesting node {quoted(self.node)}"
        pod = self.cache.collection("", "pods").get(Key(namespace, spec.get("podName", "")))
        if pod is None or not self._is_on(pod.object):
            return f"pod {quoted(spec.get('podName', ''))} is not running on node {quoted(self.node)}"
        account = pod.object["spec"].get("serviceAccountName", "")
        uids = [("", "nodes", Key("", self.node), "nodeUID"), ("", "pods", Key(namespace, spec["podName"]), "podUID")]
        uids.append(("", "serviceaccounts", Key(namespace, account), "serviceAccountUID"))
        for group, plural, key, field in uids:
            stored = self.cache.collection(group, plural).get(key)
            if stored is None or uid_of(stored.object) != spec.get(field):
                return f"PodCertificateRequest.Spec.{field} is not that of {plural} {quoted(key.name)}"
        return "" if spec.get("serviceAccountName") == account else f"pod {quoted(spec['podName'])} uses another service account"


Check = Callable[[NodeRestriction, str, str, Object, Object], str]
"""operation, subresource, new and old object ({} where there is none) to the reason of a refusal, or \"\""""
_CHECKS: dict[tuple[str, str], Check] = {
    ("", "pods"): NodeRestriction._pod,
    ("", "nodes"): NodeRestriction._node,
    ("", "serviceaccounts"): NodeRestriction._account,
    ("coordination.k8s.io", "leases"): NodeRestriction._lease,
    ("storage.k8s.io", "csinodes"): NodeRestriction._csi_node,
    ("resource.k8s.io", "resourceslices"): NodeRestriction._slice,
    ("certificates.k8s.io", "podcertificaterequests"): NodeRestriction._certificate,
    ("certificates.k8s.io", "certificatesigningrequests"): NodeRestriction._signing_request,
}
_PARTS: dict[tuple[str, str], NodeCheck] = {
    ("", "persistentvolumes"): volumes.volume,
    ("", "persistentvolumeclaims"): volumes.claim,
    ("storage.k8s.io", "volumeattachments"): volumes.attachment,
    ("storage.k8s.io", "csistoragecapacities"): volumes.capacity,
    ("", "services"): network.service,
    ("discovery.k8s.io", "endpointslices"): network.endpoint_slice,
    ("", "configmaps"): network.config_map,
    **{(kind.group, kind.requests): partial(snapshots.request, kind) for kind in (VOLUME_SNAPSHOT, GROUP_SNAPSHOT)},
    **{(kind.group, kind.contents): partial(snapshots.content, kind) for kind in (VOLUME_SNAPSHOT, GROUP_SNAPSHOT)},
    **{(kind.group, kind.classes): snapshots.snapshot_class for kind in (VOLUME_SNAPSHOT, GROUP_SNAPSHOT)},
}
"""The checks of what parts of a node write beyond upstream's kubelet"""


def is_reserved_label(label: str) -> bool:
    """Whether a node may not set a label on itself: schedulers and users rely on it to isolate nodes."""
    domain, slash, _ = label.partition("/")
    if not slash or label in OWN_LABELS:
        return False
    if label == SIMULATED or domain == RESERVED or domain.endswith(f".{RESERVED}"):
        return True
    if any(domain == own or domain.endswith(f".{own}") for own in ("kubelet.kubernetes.io", "node.kubernetes.io")):
        return False
    return any(domain == root or domain.endswith(f".{root}") for root in ("kubernetes.io", "k8s.io"))


OF_NODE = ("name", "emptyDir", "hostPath", "downwardAPI", "image", "nfs", "iscsi", "fc", "gitRepo", "rbd", "cephfs", "flexVolume")
"""Volumes of a mirror pod that need nothing of the API, as long as they name no secret"""
REFERRED = {"persistentVolumeClaim": "persistentvolumeclaims", "ephemeral": "persistentvolumeclaims", "csi": "csidrivers"}


def _refers(spec: Object) -> str:
    """Return what of the API a pod refers to, "" where nothing. Source: upstream's podutil.HasAPIObjectReference."""
    if spec.get("serviceAccountName"):
        return "serviceaccounts"
    pod = {"spec": spec}
    if secrets(pod) or spec.get("imagePullSecrets"):
        return "secrets"
    if config_maps(pod):
        return "configmaps"
    if spec.get("resourceClaims"):
        return "resourceclaims"
    for volume in spec.get("volumes") or ():
        sources = (volume.get("projected") or {}).get("sources") or ()
        if any(set(source) - {"downwardAPI"} for source in sources):
            return "projected volumes"
        for source, value in volume.items():
            if source not in OF_NODE and source != "projected" and value is not None:
                return REFERRED.get(source, str(source))
    return ""
