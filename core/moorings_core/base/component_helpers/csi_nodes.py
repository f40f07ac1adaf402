"""Which nodes can provision volumes, by their CSINodes and CSIStorageCapacities."""

from collections.abc import Callable, Mapping, Sequence

from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.ports.objects import Object, name_of


def drivers_by_node(csi_nodes: Sequence[Object]) -> dict[str, set[str]]:
    """Return the names of the drivers that have registered, by node."""
    return {name_of(each): {driver["name"] for driver in each["spec"].get("drivers") or ()} for each in csi_nodes}


def capacity_test(capacities: Sequence[Object], storage_class: str) -> Callable[[Mapping[str, str]], bool]:
    """Return a test of whether a class has a capacity for a node with some labels."""
    places = [from_label_selector(each.get("nodeTopology") or {}) for each in capacities if each["storageClassName"] == storage_class]
    return lambda labels: any(place.matches(labels) for place in places)
