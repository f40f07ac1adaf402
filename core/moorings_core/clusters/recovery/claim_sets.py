"""Divides a cluster's claims into the sets that are each backed up at one instant. Pure."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.volume_nodes import reaches
from moorings_core.base.limits import MAX_BACKUP_SET_CLAIMS
from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.controllers.pods import is_finished, node_of
from moorings_core.ports.objects import Key, Object, key_of, name_of
from moorings_core.volumes.backup_sets import claims_of_namespace

from .archive import Archive
from .claims import companions_of


@dataclass(frozen=True, slots=True)
class ClaimSet:
    """is_whole: these are all claims of the namespace."""

    namespace: str
    names: Sequence[str]
    is_whole: bool


def claim_sets(archive: Archive, excluded: Collection[str]) -> dict[str, ClaimSet]:
    """Return a set for each namespace, by a title. One with too many claims is divided by pods."""
    by_namespace = defaultdict[str, list[Object]](list)
    for claim in archive.all(PERSISTENT_VOLUME_CLAIMS):
        by_namespace[key_of(claim).namespace].append(claim)
    for name in sorted(set(excluded).difference(by_namespace, map(str, archive.by_key(PERSISTENT_VOLUME_CLAIMS)))):
        say(f"warning: --exclude {name} matches no claim")
    companions = companions_of(archive)
    sets: dict[str, ClaimSet] = {}
    for namespace in sorted(by_namespace.keys() - set(excluded)):
        lasting = claims_of_namespace(by_namespace[namespace])
        names = [name for name in lasting if f"{namespace}/{name}" not in excluded]
        if len(names) > MAX_BACKUP_SET_CLAIMS:
            say(f"warning: {namespace} has more than {MAX_BACKUP_SET_CLAIMS} claims, so each pod's are taken at their own instant")
            groups = _groups(namespace, names, companions)
            sets |= {f"{namespace}/{group[0]}": ClaimSet(namespace, group, is_whole=False) for group in groups}
        elif names:
            sets[namespace] = ClaimSet(namespace, names, is_whole=names == lasting)
    return sets


def _groups(namespace: str, names: Iterable[str], companions: Mapping[Key, set[str]]) -> list[list[str]]:
    remaining = set(names)
    groups = []
    while remaining:
        group = [remaining.pop()]
        for name in group:
            joined = companions.get(Key(namespace, name), set()) & remaining
            remaining -= joined
            group.extend(joined)
        groups.append(sorted(group))
    return sorted(groups)


def unreachable_claims(archive: Archive) -> dict[str, str]:
    """Return the claims that no backup can read now, as NAMESPACE/NAME, each with the reason."""
    ready = list(filter(is_ready, archive.all(NODES)))
    silent = set(map(name_of, archive.all(NODES))) - set(map(name_of, ready))
    users = [pod for pod in archive.all(PODS) if node_of(pod) in silent and not is_finished(pod)]
    held = {Key(key_of(pod).namespace, name): node_of(pod) for pod in users for name in claims(pod)}
    reasons = {}
    for claim in archive.all(PERSISTENT_VOLUME_CLAIMS):
        volume = archive.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
        if volume is None or not claims_of_namespace([claim]):
            continue
        if key_of(claim) in held:
            reasons[str(key_of(claim))] = f"its pod is on {held[key_of(claim)]}, which is not Ready"
        elif not any(reaches(node, volume) for node in ready):
            reasons[str(key_of(claim))] = "no node that reaches its volume is Ready"
    return reasons
