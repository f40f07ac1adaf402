"""Pods of a StatefulSet: ordinals, names, claims, and the pod of an ordinal from a revision's template. Pure."""

import re

from moorings_core.ports.objects import Object, name_of

from . import pods
from .controller_history import HASH

NAME_LABEL = "statefulset.kubernetes.io/pod-name"
INDEX_LABEL = "apps.kubernetes.io/pod-index"
NUMBERED = re.compile(r"(.*)-(\d+)")


def ordinal_of(pod: Object) -> int:
    """Return a pod's ordinal, -1 without one."""
    found = NUMBERED.fullmatch(name_of(pod))
    return int(found[2]) if found else -1


def is_member(owner: Object, pod: Object) -> bool:
    """Whether a pod has the name of one of a set's."""
    found = NUMBERED.fullmatch(name_of(pod))
    return found is not None and found[1] == name_of(owner)


def start_of(owner: Object) -> int:
    """Return the number of a set's first pod."""
    return int((owner["spec"].get("ordinals") or {}).get("start", 0))


def claim_name(owner: Object, claim: Object, number: int) -> str:
    """Return the name of the claim that a template makes for a pod."""
    return f"{name_of(claim)}-{name_of(owner)}-{number}"


def pod_of(owner: Object, template: Object, number: int, revision: str) -> Object:
    """Return the pod of a number as a template of a revision has it."""
    name = f"{name_of(owner)}-{number}"
    pod = pods.from_template(template, owner, f"{name_of(owner)}-")
    pod["metadata"]["name"] = name
    pod["metadata"]["labels"] |= {NAME_LABEL: name, INDEX_LABEL: str(number), HASH: revision}
    templates = owner["spec"].get("volumeClaimTemplates") or ()
    own = {name_of(t): {"persistentVolumeClaim": {"claimName": claim_name(owner, t, number)}} for t in templates}
    others = [volume for volume in pod["spec"].get("volumes") or () if volume["name"] not in own]
    pod["spec"] = {**pod["spec"], "hostname": name, "subdomain": owner["spec"].get("serviceName", "")}
    if own or others:
        pod["spec"]["volumes"] = [*({"name": volume, **source} for volume, source in own.items()), *others]
    return pod
