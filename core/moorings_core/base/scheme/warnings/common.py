"""Helpers that several kinds of warnings share: quoted texts, fractional bytes, volume types that no longer work."""

import json

from moorings_core.base.values import quantity
from moorings_core.ports.objects import Object

ENDED = {
    "photonPersistentDisk": "photonPersistentDisk: deprecated in v1.11, non-functional in v1.16+",
    "gitRepo": "gitRepo: deprecated in v1.11, and disabled by default in v1.33+",
    "scaleIO": "scaleIO: deprecated in v1.16, non-functional in v1.22+",
    "flocker": "flocker: deprecated in v1.22, non-functional in v1.25+",
    "storageos": "storageOS: deprecated in v1.22, non-functional in v1.25+",
    "quobyte": "quobyte: deprecated in v1.22, non-functional in v1.25+",
    "glusterfs": "glusterfs: deprecated in v1.25, non-functional in v1.26+",
    "cephfs": "cephfs: deprecated in v1.28, non-functional in v1.31+",
    "rbd": "rbd: deprecated in v1.28, non-functional in v1.31+",
}
"""Volume types that are no longer supported"""


def quoted(text: str) -> str:
    """Return a text in quotation marks."""
    return json.dumps(text, ensure_ascii=False)


def fraction(resources: Object, name: str, path: str) -> list[str]:
    """Return the warning about a resource with a fractional byte value. path: of the resources."""
    amount = resources.get(name)
    if amount is None or quantity.parse(str(amount)).denominator == 1:
        return []
    return [f"{path}[{name}]: fractional byte value {quoted(quantity.canonical(amount))} is invalid, must be an integer"]
