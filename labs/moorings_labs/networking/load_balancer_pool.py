"""The load balancer pool and the BGP peers of a lab. Its range is chosen at creation, so the lab writes them into its cluster file."""

from __future__ import annotations

from typing import Any

import yaml

from moorings_core.config.cluster_file import parse
from moorings_core.config.parameters import declaration
from moorings_core.config.yaml_reader import parse_document
from moorings_core.ports.cluster import LabConfig
from moorings_labs.ceph import defaults as ceph
from moorings_labs.layout import FIRST_BALANCER, LAST_BALANCER, Layout
from moorings_labs.topology import peering


def with_pools(document: str, layout: Layout, lab: LabConfig | None = None) -> str:
    """Return the cluster file's text with a pool for `metal`, peers for it and `routed`, and Ceph's monitors, where it names none.

    lab: default: its own.
    """
    given = yaml.safe_load(document) or {}
    tree = dict(given)
    if (gateway := tree.get("gateway") or {}).get("backend", "none") != "none":
        tree = _for_gateway(tree, gateway)
    if any(entry.get("backend") in ceph.BACKENDS for entry in tree.get("storage") or ()):
        tree["storage"] = ceph.with_own_ceph(tree["storage"], parse(parse_document(document, "cluster.yaml")).storage, layout)
    lab = lab or parse(parse_document(document, "cluster.yaml")).lab
    segment = peering.pool_segment(lab)
    pool = f"{layout.address(FIRST_BALANCER, segment)}-{layout.address(LAST_BALANCER, segment)}"
    for name, backend, defaults in (("cloud", "metal", {"pools": [pool]}), ("network", "routed", {})):
        section = tree.get(name) or {}
        bgp = peering.bgp_parameters(layout, lab)
        if section.get("backend") == backend and (defaults or bgp):
            tree[name] = {**section, "parameters": {**defaults, **({"bgp": bgp} if bgp else {}), **(section.get("parameters") or {})}}
    return document if tree == given else yaml.safe_dump(tree, sort_keys=False)


def _for_gateway(tree: dict[str, Any], gateway: dict[str, Any]) -> dict[str, Any]:
    """Return a cluster file with what a lab's gateway needs unless the file says otherwise: addresses, and its defaults for labs."""
    declared = declaration("gateway", str(gateway["backend"]))
    defaults = declared.lab_defaults if declared else {}
    return {
        **tree,
        "cloud": tree.get("cloud") or {"backend": "metal"},
        "gateway": {**gateway, "parameters": defaults | (gateway.get("parameters") or {})},
    }
