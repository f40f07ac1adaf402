"""The class and the node of the volume that a restore fills."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.storage_class import class_of, encrypts, is_default
from moorings_core.base.component_helpers.volume_marks import filler_of, is_mover
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES, VOLUME_RESTORES
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import NO_PROVISIONER, SELECTED_NODE
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, annotation_of, labels_of, name_of, status_of
from moorings_core.ports.volume_traits import ZONE
from moorings_core.volumes.controllers.future_pods import FuturePods
from moorings_core.volumes.controllers.moves.placement import node_for_new_volume, reading_nodes
from moorings_core.volumes.controllers.moves.preflight import Refused, Wanted
from moorings_core.volumes.controllers.pod_rules import Place
from moorings_core.volumes.volume_backups import FAILED, is_finished

from .state import TaskState


def storage_class(state: TaskState, claim: Object | None = None) -> Object:
    """Return the class of a waiting claim, the one that the user has named, the original one, or the default. Raises Refused."""
    classes = {name_of(each): each for each in state.view.all(STORAGE_CLASSES) if each["provisioner"] != NO_PROVISIONER}
    name = class_of(claim) if claim else state.spec.get("storageClassName")
    if name is None:
        default = max(filter(is_default, classes.values()), key=timestamps.created, default=None)
        chosen = classes.get(state.spec.get("originClass", ""), default)
    else:
        chosen = classes.get(name)
    if chosen is None:
        missing = "default StorageClass" if name is None else f"StorageClass {name!r} with a provisioner"
        advice = "create it for the waiting claim" if claim else f"choose one of {', '.join(sorted(classes)) or 'none'} with --class"
        raise Refused(f"there is no {missing}: {advice}")
    if _loses_encryption(state, chosen) and "storageClassName" not in state.spec:
        advice = f"name a class that does with --class, or give --class {name_of(chosen)} to store the data unencrypted"
        raise Refused(f"the volume was encrypted, and class {name_of(chosen)} does not encrypt: {advice}")
    return chosen


def class_note(state: TaskState, chosen: Object) -> str:
    """Return what the user has to know about the new volume's class, or ""."""
    if _loses_encryption(state, chosen):
        return f"the original was encrypted, and class {name_of(chosen)} does not encrypt"
    origin = state.spec.get("originClass")
    if state.claim or "storageClassName" in state.spec or origin == name_of(chosen):
        return ""
    cause = f"this cluster has no class {origin} with a provisioner" if origin else "the backup does not record its class"
    return f"it has the default class {name_of(chosen)}, because {cause}"


def node(state: TaskState, chosen: Object, claim: Object | None) -> str:
    """Return the node that writes the volume. Raises Refused."""
    wanted = Wanted(chosen, None, state.spec["size"], access_modes(state.spec))
    if claim is not None:
        if volume := _volume_of(state, name_of(claim)):
            return state.best_node(reading_nodes(volume, (), state.view))
        if filler_of(claim) and annotation_of(claim, SELECTED_NODE):  # its volume is being created
            return annotation_of(claim, SELECTED_NODE)
        wanted = Wanted(chosen, None, str(claim["spec"]["resources"]["requests"]["storage"]), claim["spec"]["accessModes"])
    return node_for_new_volume(state.spec, wanted, waiting_pods(state), _ranking(state), state.view)


def access_modes(spec: Object) -> list[str]:
    """Return those of a new claim."""
    return list(spec.get("accessModes") or ["ReadWriteOnce"])


def waiting_pods(state: TaskState) -> list[Object]:
    """Return the pods that name the claim."""
    candidates = (pod for pod in state.view.within(PODS, state.namespace) if not is_mover(pod) and not pods.is_finished(pod))
    return [pod for pod in candidates if state.claim_name in claims(pod)]


def _loses_encryption(state: TaskState, chosen: Object) -> bool:
    return bool(state.spec.get("encrypted")) and not encrypts(chosen.get("parameters") or {})


def _volume_of(state: TaskState, name: str) -> Object | None:
    claim = state.view.get(PERSISTENT_VOLUME_CLAIMS, name, state.namespace)
    return state.view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "") if claim else None


def _ranking(state: TaskState) -> Callable[[Object], tuple[int, ...]]:
    """Return the order of nodes: first where the pods can run, and then as the volumes were laid out before."""
    origin = state.spec.get("originNode")
    restores = [each for each in state.view.within(VOLUME_RESTORES, state.namespace) if each.get("status", {}).get("phase") != FAILED]
    placed = {(each["spec"].get("originNode"), name) for each in restores if (name := each.get("status", {}).get("node"))}
    by_node = Counter(name for _, name in placed)
    by_zone = Counter(_zone(state.view.get(NODES, name)) for _, name in placed)
    claim = Key(state.namespace, state.claim_name)
    future = FuturePods(state.view, _places_of_restores(state))
    users = [each for each in future.of_claim(claim) if each.exists] or future.of_claim(claim)
    fitting = future.everywhere.intersection(*(future.admitting(each) & future.beside_volumes(each) for each in users))
    required_rivals = future.rivals(users, are_required=True)
    preferred_rivals = future.rivals(users, are_required=False)

    def rank(candidate: Object) -> tuple[int, ...]:
        name = name_of(candidate)
        is_with_siblings = bool(origin) and (origin, name) in placed
        is_tainted = bool(candidate["spec"].get("taints")) and name != origin
        return (
            name not in fitting,
            required_rivals[name],
            not is_with_siblings,
            is_tainted,
            preferred_rivals[name],
            by_node[name],
            name != origin,
            by_zone[_zone(candidate)],
        )

    return rank


def _places_of_restores(state: TaskState) -> dict[Key, Place]:
    """Return where the volumes of unfinished restores are about to be created; everywhere if that is open."""
    everywhere = Place(map(name_of, state.view.all(NODES)))
    places = {}
    for task in state.view.within(VOLUME_RESTORES, state.namespace):
        name = task["spec"]["claimName"]
        if not is_finished(task) and _volume_of(state, name) is None:
            claim = state.view.get(PERSISTENT_VOLUME_CLAIMS, name, state.namespace)
            is_shared = claim is not None and "ReadWriteMany" in claim["spec"]["accessModes"]
            writer = status_of(task).get("node")
            places[Key(state.namespace, name)] = Place([writer]) if writer and not is_shared else everywhere
    return places


def _zone(candidate: Object | None) -> str:
    return labels_of(candidate).get(ZONE, "") if candidate else ""
