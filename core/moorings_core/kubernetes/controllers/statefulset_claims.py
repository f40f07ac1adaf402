"""PersistentVolumeClaims of a StatefulSet's pods: creation from volumeClaimTemplates, and ownership by the retention policy.

persistentVolumeClaimRetentionPolicy says whether claims go with their set (whenDeleted) and with pods that are scaled away (whenScaled).
"""

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object, labels_of, name_of, namespace_of, owner_references_of, uid_of

from . import writes
from .controller_ref import reference_to
from .framework import Intent, PendingEvent, View
from .statefulset_pods import claim_name


class StatefulSetClaims:
    """The claims of one set."""

    def __init__(self, owner: Object, view: View) -> None:
        self._owner, self._view = owner, view
        self._templates = owner["spec"].get("volumeClaimTemplates") or ()
        policy = owner["spec"].get("persistentVolumeClaimRetentionPolicy") or {}
        self._with_set, self._with_pod = (policy.get(when) == "Delete" for when in ("whenDeleted", "whenScaled"))

    def missing(self, number: int) -> list[Intent]:
        """Create the missing claims of a pod."""
        return [self._create(template, number) for template in self._templates if self._get(template, number) is None]

    def are_stale(self, number: int) -> bool:
        """Whether a pod's claims are still owned by a deleted pod or set of the same name."""
        return any(claim is not None and self._is_stale(claim, number) for claim in (self._get(t, number) for t in self._templates))

    def settle(self, pod: Object, number: int, *, condemned: bool) -> list[Intent]:
        """Set the owner references of a pod's claims by the policy: to their set, or to a pod that is scaled away."""
        found = []
        for template in self._templates:
            claim = self._get(template, number)
            if claim is None or self._is_stale(claim, number, pod):
                continue
            known = list(owner_references_of(claim))
            others = [reference for reference in known if not self._is_ours(reference, number)]
            wanted = others if any(r.get("controller") for r in others) else [*others, *self._owners(pod, condemned)]
            if wanted != known:
                found.append(writes.set_owners(PERSISTENT_VOLUME_CLAIMS, claim, wanted))
        return found

    def _owners(self, pod: Object, condemned: bool) -> list[Object]:
        if condemned and self._with_pod:
            return [reference_to({"apiVersion": "v1", "kind": "Pod", **pod})]
        return [reference_to(self._owner)] if self._with_set and not (condemned and self._with_pod) else []

    def _get(self, template: Object, number: int) -> Object | None:
        return self._view.get(PERSISTENT_VOLUME_CLAIMS, claim_name(self._owner, template, number), namespace_of(self._owner))

    def _is_ours(self, reference: Object, number: int) -> bool:
        name = name_of(self._owner)
        return (reference["kind"], reference["name"]) in (("StatefulSet", name), ("Pod", f"{name}-{number}"))

    def _is_stale(self, claim: Object, number: int, pod: Object | None = None) -> bool:
        alive = {uid_of(self._owner), *([uid_of(pod)] if pod else [])}
        references = owner_references_of(claim)
        return any(self._is_ours(reference, number) and reference["uid"] not in alive for reference in references)

    def _create(self, template: Object, number: int) -> Intent:
        name, owner = claim_name(self._owner, template, number), self._owner["metadata"]
        labels = {**labels_of(template), **(self._owner["spec"]["selector"].get("matchLabels") or {})}
        metadata = {"name": name, "namespace": owner["namespace"], "labels": labels}
        if template["metadata"].get("annotations"):
            metadata["annotations"] = template["metadata"]["annotations"]
        if self._with_set:
            metadata["ownerReferences"] = [reference_to(self._owner)]
        claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template["spec"]}
        what = f"create Claim {name} Pod {owner['name']}-{number} in StatefulSet {owner['name']}"
        done = PendingEvent(self._owner, "Normal", "SuccessfulCreate", f"{what} success")
        failed = PendingEvent(self._owner, "Warning", "FailedCreate", f"{what} failed error: {{error}}")
        return Intent(Create(PERSISTENT_VOLUME_CLAIMS, claim), done, failed, ignored_errors=(AlreadyExists,))
