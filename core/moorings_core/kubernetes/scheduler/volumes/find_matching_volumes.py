"""Static binding: which existing PersistentVolumes the unbound claims of one pod can have on each node. Pure.

A volume is provisioned only where no existing one matches.
Source: kube-scheduler's pkg/scheduler/framework/plugins/volumebinding, findMatchingVolumes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.node_selector_masks import selector_mask
from moorings_core.ports.objects import Object, annotations_of, name_of

from .available_volumes import ClassVolumes, MatchingVolumes, claim_size, required_nodes, volume_size

SELECTED_NODE = "volume.kubernetes.io/selected-node"
NO_PROVISIONER = "kubernetes.io/no-provisioner"


class StaticBindings:
    """The matching volumes of one pod's claims; the smaller claim chooses first."""

    def __init__(self, waiting: Sequence[tuple[Object, Object]], choice: Callable[[Object], MatchingVolumes]) -> None:
        """waiting: (claim, class); choice: a claim to the volumes that it can have."""
        claims = [claim for claim, storage_class in waiting if not _is_being_made(claim, storage_class)]
        self._choices = [(name_of(claim), choice(claim)) for claim in sorted(claims, key=claim_size)]

    def __bool__(self) -> bool:
        """Whether there is any."""
        return any(choice for _, choice in self._choices)

    def on(self, node: Object) -> Mapping[str, Object] | None:
        """Return the matching volume of each claim, by claim name, on a node; None if a reserved volume is not accessible there."""
        given: dict[str, Object] = {}
        taken = set[str]()
        for claim, choice in self._choices:
            found = next((v for v in choice.near(node) if name_of(v) not in taken), None)
            if found is not None:
                given[claim] = found
                taken.add(name_of(found))
            elif choice.reserved is not None:
                return None
        return given

    def everywhere(self, columns: NodeInfoTable) -> tuple[Mapping[str, Integers], Booleans]:
        """Do as `on` for all nodes. Return the bytes of each claim's volume, -1 for none, and where a reserved one is not accessible."""
        sizes, unreachable = dict[str, Integers](), np.zeros(columns.capacity, bool)
        taken = defaultdict[ClassVolumes, list[Integers]](list)
        for name, (claim, reserved, among) in self._choices:
            if reserved is not None:
                accessible = selector_mask(columns, required_nodes(reserved))
                sizes[name] = np.where(accessible, volume_size(reserved), -1)
                unreachable |= ~accessible
            elif among is not None:
                taken[among].append(rows := among.all.first(columns, among.matching(claim), taken[among]))
                sizes[name] = np.append(among.sizes, -1)[rows]
        return sizes, unreachable


def _is_being_made(claim: Object, storage_class: Object) -> bool:
    """Whether a provisioner is at work on it; schedulers of earlier versions selected a node also for classes without a provisioner."""
    return storage_class["provisioner"] != NO_PROVISIONER and SELECTED_NODE in annotations_of(claim)
