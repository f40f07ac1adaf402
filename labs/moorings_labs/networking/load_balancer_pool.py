"""The load balancer pool of a lab: its subnet is chosen at creation, so a cluster file cannot name addresses on it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import yaml

from moorings_core.config import with_cloud
from moorings_core.config.parameters import declaration
from moorings_labs.layout import Layout

FIRST, LAST = 200, 239


def with_pools(document: str, layout: Layout) -> str:
    """Return the cluster file's text with a pool on the lab's subnet for the metal cloud when it names none."""
    tree = yaml.safe_load(document) or {}
    if (gateway := tree.get("gateway") or {}).get("backend", "none") != "none":
        tree = _for_gateway(tree, gateway)
        document = yaml.safe_dump(tree, sort_keys=False)
    cloud = tree.get("cloud") or {}
    if cloud.get("backend") != "metal" or "pools" in (cloud.get("parameters") or {}):
        return document
    pool = f"{layout.address(FIRST)}-{layout.address(LAST)}"
    filled = {**cloud, "parameters": {**(cloud.get("parameters") or {}), "pools": [pool]}}
    return yaml.safe_dump({**tree, "cloud": filled}, sort_keys=False)


def _for_gateway(tree: dict[str, Any], gateway: dict[str, Any]) -> dict[str, Any]:
    """Return a cluster file with what a lab's gateway needs unless the file says otherwise: addresses, and its defaults for labs."""
    declared = declaration("gateway", str(gateway["backend"]))
    defaults = declared.lab_defaults if declared else {}
    return {
        **tree,
        "cloud": tree.get("cloud") or {"backend": "metal"},
        "gateway": {**gateway, "parameters": defaults | (gateway.get("parameters") or {})},
    }


def parameters_in(layout: Layout, backend: str, parameters: Mapping[str, object]) -> dict[str, object]:
    """Return the parameters of a cloud in a lab, with a pool on the lab's subnet where `metal` is given none."""
    cloud = yaml.safe_load(with_pools(with_cloud("", backend, parameters), layout))["cloud"]
    return dict(cloud.get("parameters") or {})
