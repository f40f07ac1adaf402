"""The ResourceClaim controller: which changes lead to which of its three kinds of work.

Source: upstream's pkg/controller/resourceclaim.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.pod_claims import consumers, has_claims, is_allocated, used_claims
from moorings_core.client.resources import PODS, RESOURCE_CLAIM_TEMPLATES, RESOURCE_CLAIMS
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import Result, View, Watch, WorkKey
from moorings_core.ports.objects import Object, name_of, namespace_of, uid_of

from .generated_claims import BY_POD, generate, templates_of
from .reservations import BY_NEED, is_done, release, reserve

# The last is work of its own: the scheduler adds the finalizer before it allocates, so its state alone does not say that it can go.
POD = "pod"
CLAIM = "claim"
DEALLOCATED = "deallocated"


class ResourceClaimController:
    """Keys are (namespace, kind of work, name)."""

    name = "resource-claim-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads pods, claims and templates."""
        return (
            Watch(PODS, _pod_changed, {BY_NEED: _needs}),
            Watch(RESOURCE_CLAIMS, _claim_changed, {BY_POD: _pod_uids}),
            Watch(RESOURCE_CLAIM_TEMPLATES, _template_changed),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step for a pod or a claim."""
        namespace, work, name = key
        found = view.get(PODS if work == POD else RESOURCE_CLAIMS, name, namespace)
        if found is None:
            return Result()
        if work == DEALLOCATED:
            return Result(release(found))
        return generate(found, view) if work == POD else reserve(found, view)


def _needs(pod: Object) -> Sequence[str]:
    if not has_claims(pod) or not pods.is_active(pod):
        return ()
    namespace, claims = namespace_of(pod), used_claims(pod) if pod["spec"].get("nodeName") else ()
    return [*(f"{namespace}/claim/{name}" for name in claims), *(f"{namespace}/template/{name}" for name in templates_of(pod).values())]


def _pod_uids(claim: Object) -> Sequence[str]:
    return [reference["uid"] for reference in (*consumers(claim), controller_of(claim)) if reference is not None]


def _pod_changed(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if not has_claims(new or old or {}) and (old is None or not has_claims(old)):
        return ()
    if old is not None and new is not None and _facts(old) == _facts(new):
        return ()
    return [key for pod in (old, new) if pod is not None for key in _work_of(pod, view)]


def _facts(pod: Object) -> object:
    return uid_of(pod), pod["spec"].get("nodeName"), is_done(pod), used_claims(pod)


def _work_of(pod: Object, view: View) -> Iterable[WorkKey]:
    metadata = pod["metadata"]
    if templates_of(pod):
        yield metadata["namespace"], POD, metadata["name"]
    related = [name_of(claim) for claim in view.by_index(RESOURCE_CLAIMS, BY_POD, metadata["uid"])]
    for name in (*related, *(used_claims(pod) if pod["spec"].get("nodeName") else ())):
        yield metadata["namespace"], CLAIM, name


def _claim_changed(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    claim = new or old or {}
    namespace, name, owner = namespace_of(claim), name_of(claim), controller_of(claim)
    if new is not None:
        yield namespace, CLAIM, name
    if old is None or new is None:
        if owner is not None and owner["kind"] == "Pod":
            yield namespace, POD, owner["name"]
    elif is_allocated(old) and not is_allocated(new):
        yield namespace, DEALLOCATED, name


def _template_changed(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if old is None and new is not None:
        namespace, name = namespace_of(new), name_of(new)
        for pod in view.by_index(PODS, BY_NEED, f"{namespace}/template/{name}"):
            yield namespace, POD, name_of(pod)
