"""NodeRestriction for the gateway: the labels of its nodeSelector give access to private keys, so a registered node can't add them.

Labels at registration are the choice of whoever joins the node, and a node can't delete itself to register again.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache

from moorings_core.config.cluster_file import load_text
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.kubernetes.api.access.node_view import NodeView
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object

DIRECTIVE = "moorings.dev/swap-gateway"
"""While a swap runs, the selectors of both its choices give access: see `swaps.directives`"""


def selector_labels(view: NodeView, labels: Object, before: Object) -> str:
    """Return why a registered node may not change its labels so."""
    added = labels.items() - before.items()
    if not added:
        return ""
    try:
        selectors = list(_selectors(view.find("", "configmaps", NAME, NAMESPACE)))
    except MooringsError:
        return "may not add labels while the stored cluster file is invalid"
    listed = " ".join(sorted(f"{name}={value}" for name, value in added if any(selector.get(name) == value for selector in selectors)))
    return listed and f"may not add labels of the gateway's nodeSelector: run `kubectl label --overwrite node {view.node} {listed}`"


def _selectors(config_map: Object) -> Iterator[Object]:
    yield _stored_selector((config_map.get("data") or {}).get(FILE, ""))
    for side in ("source", "target"):
        with suppress(KeyError, TypeError, ValueError):
            yield dict(json.loads(config_map["metadata"]["annotations"][DIRECTIVE])[side]["parameters"]["nodeSelector"])


@lru_cache(maxsize=2)
def _stored_selector(text: str) -> Object:
    return dict(load_text(text).gateway.parameters.get("nodeSelector") or {})
