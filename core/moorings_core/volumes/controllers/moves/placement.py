"""Placement of a move: the node that reads the old volume, and the one on which the new volume is made and written."""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from typing import NamedTuple

from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER
from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.node_affinity import is_selected
from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.storage_class import allows_topology
from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.component_helpers.volume_nodes import is_node_path, reaches
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.base.values.quantity import render
from moorings_core.client.resources import (
    CSI_DRIVERS,
    CSI_NODES,
    CSI_STORAGE_CAPACITIES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
)
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports import conditions
from moorings_core.ports.objects import Object, annotation_of, key_of, labels_of, name_of, namespace_of
from moorings_core.ports.volume_traits import ZONE
from moorings_core.volumes.controllers.pod_rules import Place
from moorings_core.volumes.volume_moves import READ_ON

from .confinement import Confinement, Need
from .preflight import Refused, Wanted, check_access_modes, check_pods, is_csi, is_ephemeral, source_of, wanted_volume
from .switch import IN_PLACE, Switch

BY_CLASS = "class of move"
Filter = tuple[Callable[[Object], bool], str]
"""A condition on nodes, and the same in words"""


class MovePlan(NamedTuple):
    """relocates: pods are replaced on another node. room: the name of the CSIStorageCapacity that the new volume takes from, or "".

    place: the nodes that will reach the volume. is_local: a new volume belongs to its node. is_confining: some nodes lose it.
    stranded: the workloads that the node or volume which was asked for leaves no node. recreates: the claim and its pods are replaced.
    """

    source: Object
    wanted: Wanted
    source_node: str
    target_node: str
    relocates: bool
    room: str = ""
    place: Place = Place()
    is_local: bool = False
    is_confining: bool = False
    stranded: Sequence[Need] = ()
    recreates: bool = False


def plan_move(
    spec: Object,
    claim: Object | None,
    users: Sequence[Object],
    view: View,
    taken: Mapping[str, int],
    confinement: Confinement,
    switch: Switch = IN_PLACE,
) -> MovePlan:
    """Return how a claim is moved. taken: bytes of each CSIStorageCapacity that earlier moves will have used. Raises Refused."""
    source = source_of(claim, spec["claimName"], view)
    assert claim is not None
    wanted = wanted_volume(spec, claim, source, view)
    switch.check(claim, source, wanted, users, view)
    check_pods(users, force=bool(spec.get("force")), relocates=False)
    check_access_modes(users, wanted.access_modes)
    readers = _readers(source, users, view) if spec.get("discardChanges") else _ready_readers(source, users, view, confinement)
    near = _near(spec, wanted, readers, view, confinement)
    preferred = near or _candidates(spec, wanted, users, readers, view)
    is_chosen = any(spec.get(field) for field in ("nodeName", "zone", "volumeName"))
    if not is_chosen:
        preferred = confinement.choose(claim, preferred, wanted.driver)
    node, room = _with_room(preferred, lambda: _candidates(spec, wanted, users, readers, view), wanted, view, taken)
    relocates = bool(users) and not near
    check_pods(users, force=bool(spec.get("force")), relocates=relocates)
    if relocates:
        check_relocation(users, spec["claimName"], node, view)
    former = wanted.volume
    if former is not None and _is_ambiguous(former, view) and (relocates or annotation_of(former, READ_ON) != name_of(node)):
        raise Refused(f"the path of volume {name_of(former)} may hold other data on {name_of(node)}: {_pin_advice(former)}")
    place = confinement.pods.reach_of(former) if former else confinement.place_around(node, wanted.driver)
    is_local = former is None and confinement.is_local(node, wanted.driver)
    is_confining = not confinement.pods.reach_of(source) <= place
    stranded = [need for need in confinement.needs(key_of(claim)) if place.isdisjoint(need.nodes)] if is_chosen and is_confining else ()
    source_node = name_of(node) if near or not readers else readers[0]
    return MovePlan(
        source, wanted, source_node, name_of(node), relocates, room, place, is_local, is_confining, stranded, not switch.has_agents
    )


def reading_nodes(source: Object, users: Sequence[Object], view: View) -> list[str]:
    """Return the nodes on which a volume can be read, at least one. users: the pods that have it. Raises Refused."""
    if not users and _is_ambiguous(source, view):
        raise Refused(f"no pod shows which node has the data of volume {name_of(source)}: start its pod, or {_pin_advice(source)}")
    if not (readers := _readers(source, users, view)):
        raise Refused(f"no Ready node reaches volume {name_of(source)}: `kubectl get nodes`")
    return readers


def node_for_new_volume(spec: Object, wanted: Wanted, pods: Sequence[Object], rank: Callable[[Object], tuple[int, ...]], view: View) -> str:
    """Return the node of lowest rank that has room for a new volume and would take the pods that wait for it. Raises Refused."""
    candidates = sorted(_candidates(spec, wanted, pods, (), view), key=rank)
    return name_of(_with_room(candidates, lambda: candidates, wanted, view, {})[0])


def check_relocation(users: Sequence[Object], moved_claim: str, node: Object, view: View) -> None:
    """Raise Refused if taints, selectors or other volumes would keep the replacements of pods off the new volume's node."""
    if users and not takes(node, users):
        raise Refused(f"node {name_of(node)} would not take the claim's pods: see their nodeSelector and its taints")
    for pod in users:
        for name in sorted(set(claims(pod)) - {moved_claim}):
            claim = view.get(PERSISTENT_VOLUME_CLAIMS, name, namespace_of(pod))
            volume = view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "") if claim and not is_ephemeral(claim) else None
            if volume is not None and (is_node_path(volume) or not reaches(node, volume)):
                raise Refused(
                    f"pod {name_of(pod)} also uses claim {name}, whose data is not available on {name_of(node)}: move that claim to "
                    "a class that both nodes reach first, or scale the workload to 0 and move each of its claims"
                )


def class_of_capacity(capacity: Object) -> Iterable[str]:
    """Index function."""
    return (capacity["storageClassName"],)


def _is_ambiguous(volume: Object, view: View) -> bool:
    """Nodes that are not Ready count: the data may be on one of them."""
    return is_node_path(volume) and sum(reaches(node, volume) for node in view.all(NODES)) > 1


def _pin_advice(volume: Object) -> str:
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [annotation_of(volume, READ_ON) or "NODE"]}]}
    change = json.dumps({"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}}, separators=(",", ":"))
    return f"name its node with `kubectl patch pv {name_of(volume)} -p '{change}'`"


def _ready_readers(source: Object, users: Sequence[Object], view: View, confinement: Confinement) -> list[str]:
    """Like `reading_nodes`, but without asking all nodes about each of many volumes, and the pods' own node has to be Ready."""
    if not users and not is_node_path(source):
        reach = confinement.pods.reach_of(source)
        key = reach, driver_of(source)
        if key not in confinement.node_lists:
            confinement.node_lists[key] = [node for name in sorted(reach) if _reads(node := confinement.pods.nodes[name], source, view)]
        if confinement.node_lists[key]:
            return list(map(name_of, confinement.node_lists[key]))
    readers = reading_nodes(source, users, view)
    if not conditions.is_true(view.get(NODES, readers[0]) or {}, "Ready"):
        raise Refused(f"its pod {name_of(users[0])} is on {readers[0]}, which is not Ready: `kubectl get nodes`")
    return readers


def _readers(source: Object, users: Sequence[Object], view: View) -> list[str]:
    return [users[0]["spec"]["nodeName"]] if users else [name_of(node) for node in view.all(NODES) if _reads(node, source, view)]


def _reads(node: Object, volume: Object, view: View) -> bool:
    return conditions.is_true(node, "Ready") and reaches(node, volume) and _has_driver(node, driver_of(volume), view)


def _has_driver(node: Object, driver: str, view: View) -> bool:
    registered = (view.get(CSI_NODES, name_of(node)) or {"spec": {}})["spec"].get("drivers") or ()
    return not is_csi(driver) or any(each["name"] == driver for each in registered)


def _near(spec: Object, wanted: Wanted, readers: Sequence[str], view: View, confinement: Confinement) -> Sequence[Object]:
    """Return the nodes that read the old volume and could have the new one."""
    key = tuple(readers), spec.get("nodeName"), spec.get("zone"), name_of(wanted.volume or wanted.storage_class or {})
    if key not in confinement.node_lists:
        filters = _filters(spec, wanted, view)
        nodes = filter(None, (view.get(NODES, name) for name in sorted(readers)))
        confinement.node_lists[key] = [node for node in nodes if all(admits(node) for admits, _ in filters)]
    return confinement.node_lists[key]


def _candidates(spec: Object, wanted: Wanted, users: Sequence[Object], readers: Sequence[str], view: View) -> list[Object]:
    """Return the nodes that could have the new volume and the pods. Raises Refused with the condition that the last ones fail."""
    of_pods: Filter = (
        lambda node: name_of(node) in readers or takes(node, users),
        "would take the claim's pods: see their nodeSelector and taints",
    )
    nodes = sorted(view.all(NODES), key=name_of)
    for admits, text in (*_filters(spec, wanted, view), of_pods):
        if not (nodes := list(filter(admits, nodes))):
            raise Refused(f"no node for the new volume {text}")
    return nodes


def _filters(spec: Object, wanted: Wanted, view: View) -> Sequence[Filter]:
    topologies = (wanted.storage_class or {}).get("allowedTopologies") or ()
    return (
        (lambda node: spec.get("nodeName") in (None, name_of(node)), f"is named {spec.get('nodeName')}: `kubectl get nodes`"),
        (
            lambda node: spec.get("zone") in (None, labels_of(node).get(ZONE)),
            f"is in zone {spec.get('zone')}: `kubectl get nodes -L {ZONE}`",
        ),
        (lambda node: wanted.volume is None or reaches(node, wanted.volume), "reaches the former volume: `kubectl get nodes`"),
        (lambda node: allows_topology(topologies, labels_of(node)), "is in the class' allowedTopologies: `kubectl describe storageclass`"),
        (lambda node: conditions.is_true(node, "Ready"), "is Ready: `kubectl get nodes`"),
        (lambda node: _has_driver(node, wanted.driver, view), f"has the CSI driver {wanted.driver}: `kubectl describe csinodes`"),
    )


def takes(node: Object, pods: Sequence[Object]) -> bool:
    """Whether a node's labels and taints admit all of some pods."""
    taints = [taint for taint in node["spec"].get("taints") or () if taint["effect"] != "PreferNoSchedule"]
    return not node["spec"].get("unschedulable") and all(
        is_selected(spec.get("nodeSelector") or {}, (spec.get("affinity") or {}).get("nodeAffinity") or {}, node)
        and all(map(Tolerations(spec.get("tolerations") or ()).cover, taints))
        for spec in (pod["spec"] for pod in pods)
    )


def _with_room(
    preferred: Sequence[Object], others: Callable[[], Sequence[Object]], wanted: Wanted, view: View, taken: Mapping[str, int]
) -> tuple[Object, str]:
    """Return the first node with room, and its CSIStorageCapacity; data goes to another node than it must only when that is asked for."""
    if wanted.storage_class is None or not (view.get(CSI_DRIVERS, wanted.driver) or {"spec": {}})["spec"].get("storageCapacity"):
        return preferred[0], ""
    name = name_of(wanted.storage_class)
    published = view.by_index(CSI_STORAGE_CAPACITIES, BY_CLASS, name)
    capacities = [each for each in published if labels_of(each).get(CAPACITY_DRIVER, wanted.driver) == wanted.driver]
    enough = [each for each in capacities if _free(each, taken) >= size(wanted.size)]
    if found := next(_placed(preferred, enough), None):
        return found[0], name_of(found[1])
    free = max((_free(each, taken) for _, each in _placed(preferred[:1], capacities)), default=None)
    if free is None:
        raise Refused(f"{wanted.driver} has not yet reported the capacity of class {name} on {name_of(preferred[0])}")
    other = next(_placed(others(), enough), None)
    helps = f"--node {name_of(other[0])} has room" if other else "`moorings volume forget` frees old volumes, or choose another class"
    has = render(Fraction(free >> 20 << 20), binary=True)
    raise Refused(f"not enough room: the volume needs {wanted.size}, and class {name} has {has} on {name_of(preferred[0])}; {helps}")


def _placed(nodes: Sequence[Object], capacities: Sequence[Object]) -> Iterator[tuple[Object, Object]]:
    selectors = [(from_label_selector(each["nodeTopology"]), each) for each in capacities if each.get("nodeTopology") is not None]
    return ((node, each) for node in nodes for selector, each in selectors if selector.matches(labels_of(node)))


def _free(capacity: Object, taken: Mapping[str, int]) -> int:
    largest = size(str(capacity.get("maximumVolumeSize") or capacity.get("capacity") or "0"))
    return max(min(largest, size(str(capacity.get("capacity") or largest)) - taken.get(name_of(capacity), 0)), 0)
