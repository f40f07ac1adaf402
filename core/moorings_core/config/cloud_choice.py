"""Which cloud a cluster uses, and which ones it leaves, as the ConfigMap kube-system/moorings says. Pure."""

import json
from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.objects import Object, annotations_of

from .cluster_map import FILE as FILE
from .cluster_map import NAME as NAME
from .cluster_map import NAMESPACE as NAMESPACE
from .passwords import take_passwords

IN_USE = "moorings.dev/cloud"
"""Annotation: the cloud in use, as JSON; absent in a cluster whose cloud was never swapped"""
LEAVING = "moorings.dev/cloud-leaving"
"""Annotation: the clouds that still have something of the cluster and are being left, as a JSON list"""
ERROR = "moorings.dev/cloud-error"
"""Annotation: "BACKEND: why it can't be used\""""
DRAIN = "moorings.dev/cloud-drain"
"""Annotation: for how many seconds a Service keeps its old address after the new one serves"""
DRAIN_SECONDS = 30.0


@dataclass(frozen=True, slots=True)
class CloudChoice:
    """in_use: None in a cluster whose cloud was never swapped. All are without passwords.

    is_asked: somebody has asked for a swap, even if that was while no server ran.
    """

    in_use: CloudConfig | None = None
    leaving: tuple[CloudConfig, ...] = ()
    drain: float = DRAIN_SECONDS
    is_asked: bool = False


def read_choice(found: Object | None) -> CloudChoice:
    """Return what the ConfigMap says. An annotation that can't be read counts as absent."""
    if found is None:
        return CloudChoice()
    annotations = annotations_of(found)
    in_use, leaving = (_read(annotations.get(name)) for name in (IN_USE, LEAVING))
    return CloudChoice(
        _cloud(in_use),
        tuple(filter(None, map(_cloud, leaving if isinstance(leaving, list) else ()))),
        _seconds(annotations.get(DRAIN)),
        DRAIN in annotations,
    )


def written(cloud: CloudConfig) -> dict[str, Any]:
    """Return a cloud as the annotations have it: without passwords, as everybody with the role `view` reads them."""
    tree = _tree(cloud)
    take_passwords(tree)
    return tree["cloud"]


def written_list(clouds: Sequence[CloudConfig]) -> str | None:
    """Return the value of the annotation LEAVING."""
    return json.dumps([written(cloud) for cloud in clouds]) if clouds else None


def _tree(cloud: CloudConfig) -> dict[str, dict[str, Any]]:
    return {"cloud": {"backend": cloud.backend, "parameters": deepcopy(dict(cloud.parameters))}}


def _cloud(value: Any) -> CloudConfig | None:
    if not isinstance(value, Mapping) or "backend" not in value:
        return None
    return CloudConfig(str(value["backend"]), dict(value.get("parameters") or {}))


def _read(text: str | None) -> Any:
    try:
        return json.loads(text or "null")
    except ValueError:
        return None


def _seconds(text: str | None) -> float:
    try:
        return max(float(text or DRAIN_SECONDS), 0.0)
    except ValueError:
        return DRAIN_SECONDS
