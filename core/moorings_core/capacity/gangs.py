"""The gangs of a copied cluster that have fewer pods on nodes than their minCount: these are decided as a whole. Pure."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from moorings_core.component_helpers.pod_group import min_count, pod_group_name
from moorings_core.ports.objects import Key, Object


class ShortGang(NamedTuple):
    """missing: how many of the pending pods have to fit together. problem: why it can't be tried."""

    name: str
    pending: Sequence[Object]
    missing: int
    problem: str = ""


def group_of(pod: Object) -> Key:
    """Return the key of a pod's PodGroup; its name is "" for none."""
    return Key(pod["metadata"].get("namespace", ""), pod_group_name(pod))


def short_gangs(waiting: Iterable[Object], every: Iterable[Object], groups: Mapping[Key, Object]) -> dict[Key, ShortGang]:
    """every: all pods, the waiting ones included. Those with scheduling gates are not tried."""
    members = defaultdict[Key, list[Object]](list)
    for pod in filter(pod_group_name, waiting):
        members[group_of(pod)].append(pod)
    sizes = Counter(map(group_of, filter(pod_group_name, every)) if members else ())
    found = {}
    for key, pods in members.items():
        pending = [pod for pod in pods if not pod["spec"].get("schedulingGates")]
        if key not in groups:
            found[key] = ShortGang(key.name, pending, 0, f'PodGroup "{key.name}" does not exist')
        elif (missing := min_count(groups[key]) - (sizes[key] - len(pods))) > 0:
            few = f'PodGroup "{key.name}" needs {min_count(groups[key])} pods and has fewer' if len(pending) < missing else ""
            found[key] = ShortGang(key.name, pending, missing, few)
    return found
