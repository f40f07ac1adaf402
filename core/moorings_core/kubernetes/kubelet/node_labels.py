"""Labels given to the agent (--label) on a registered node: they are applied only when they have changed since its last start.

An administrator's `kubectl label node` survives a restart of the agent so, as it does upstream, and another --label still takes effect.
Source: upstream's pkg/kubelet/kubelet_node_status.go, updateDefaultLabels.
"""

from __future__ import annotations

from collections.abc import Mapping

import orjson

from moorings_core.ports.objects import Object, annotations_of, labels_of

GIVEN = "moorings.dev/given-labels"
"""Node annotation: the labels that the agent was last started with, as JSON"""


def annotation(given: Mapping[str, str]) -> Mapping[str, str]:
    """Return the annotation that remembers labels."""
    return {GIVEN: orjson.dumps(dict(given), option=orjson.OPT_SORT_KEYS).decode()}


def changed(given: Mapping[str, str], node: Object) -> Mapping[str, str | None]:
    """Return the labels to set on a Node that is there, None for those to remove. Pure.

    A Node without the annotation gets all of them.
    """
    live, noted = labels_of(node), annotations_of(node).get(GIVEN)
    if noted is None:
        return dict(given)
    try:
        before = dict(orjson.loads(noted))
    except (ValueError, TypeError):
        return dict(given)
    gone = {name: None for name, value in before.items() if name not in given and live.get(name) == value}
    return {name: value for name, value in given.items() if before.get(name) != value} | gone
