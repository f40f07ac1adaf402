"""The pods and claims that moves and backup tasks create in their namespace.

A mover pod has no container that runs. It stands for the agent's copier, so that attaching, protection of claims and the node
authorizer work for any CSI driver as they do for any pod.
"""

from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.volume_marks import HOLD, MOVE, move_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.kubernetes.controllers.controller_ref import reference_to
from moorings_core.kubernetes.controllers.framework import Intent
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object, namespace_of, uid_of

# Indexes of pods
BY_CLAIM = "claim on node"
BY_MOVE = "move"

RESOURCES = {"cpu": "10m", "memory": "32Mi"}
"""What a mover pod asks for, since quotas may demand that"""


def made_by(obj: Object) -> Iterable[str]:
    """Index function for BY_MOVE."""
    return (f"{namespace_of(obj)}/{move_of(obj)}",) if move_of(obj) else ()


def own_metadata(owner: Object, name: str) -> Object:
    """Return the metadata of an object that a move or a task creates."""
    labels = {MOVE: uid_of(owner)}
    return {"name": name, "namespace": namespace_of(owner), "labels": labels, "ownerReferences": [reference_to(owner)]}


def create_held_claim(metadata: Object, node: str, hold: str, spec: Object) -> Intent:
    """Create a claim whose volume is made on a node, and which only mover pods can mount."""
    marked = metadata | {"annotations": {SELECTED_NODE: node, HOLD: hold}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": marked, "spec": spec}
    return Intent(Create(PERSISTENT_VOLUME_CLAIMS, claim), ignored_errors=(AlreadyExists,))


def mover_pod(metadata: Object, node: str, claims: Sequence[str]) -> Object:
    """Return a mover pod that the Pod Security level `restricted` admits."""
    confined = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
    resources = {"requests": RESOURCES, "limits": RESOURCES}
    spec = {
        "nodeName": node,
        "automountServiceAccountToken": False,
        "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
        "tolerations": [{"operator": "Exists"}],
        "containers": [{"name": "mover", "image": "moorings.dev/volume-mover:none", "securityContext": confined, "resources": resources}],
        "volumes": [{"name": f"volume-{number}", "persistentVolumeClaim": {"claimName": name}} for number, name in enumerate(claims)],
    }
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
