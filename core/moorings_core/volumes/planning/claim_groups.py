"""Which claims of a swap move together, because pods connect them. Pure."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator

from moorings_core.base.component_helpers import pod_references
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.volumes.controllers.moves.state import users_of
from moorings_core.volumes.volume_moves import MAX_GROUP


def claim_groups(claims: Collection[Key], pods: Iterable[Object]) -> list[list[Key]]:
    """Return each claim in one group. More than MAX_GROUP connected claims are split, with those of one pod next to each other."""
    return [group[start : start + MAX_GROUP] for group in _connected(claims, pods) for start in range(0, len(group), MAX_GROUP)]


def _connected(claims: Collection[Key], pods: Iterable[Object]) -> Iterator[list[Key]]:
    neighbours: dict[Key, list[Key]] = defaultdict(list)
    for pod in users_of(pods):
        used = [Key(key_of(pod).namespace, name) for name in sorted(pod_references.claims(pod))]
        for key in used:
            neighbours[key] += used
    left = set(claims)
    for first in sorted(claims):
        if first not in left:
            continue
        left.remove(first)
        group = [first]
        for member in group:  # it grows meanwhile
            for key in neighbours[member]:
                if key in left:
                    left.remove(key)
                    group.append(key)
        yield group
