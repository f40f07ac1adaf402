"""What a pod on reclaimed resources may not take, because an ordinary pod could have to wait for it. Pure.

The node checks the rest when it admits the pod; it knows nothing of claims then.
"""

from moorings_core.ports.objects import Object, namespace_of

from .volume_binding import Unschedulable, VolumeView, claim_names

ATTACH_LIMITED = "node(s) had a max volume count, which is kept for pods that are not on reclaimed resources"


def check_claims(pod: Object, view: VolumeView) -> None:
    """Raise Unschedulable if the pod has a claim that would exclude other pods."""
    if pod["spec"].get("resourceClaims"):
        raise Unschedulable("a pod on reclaimed resources can't have resource claims")
    for name in claim_names(pod):
        if "ReadWriteOncePod" in ((view.claim(name, namespace_of(pod)) or {"spec": {}})["spec"].get("accessModes") or ()):
            raise Unschedulable(f'a pod on reclaimed resources can\'t use the ReadWriteOncePod claim "{name}"')
