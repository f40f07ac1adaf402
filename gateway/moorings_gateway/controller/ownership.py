"""The annotations by which the controller finds its own objects again."""

from __future__ import annotations

import hashlib

import orjson

from moorings_core.ports.objects import Key, Object
from moorings_gateway.resources import PREFIX

from .view import Work

SINGLE_KEY = Key("", "moorings")
"""Of reconcilers that have no object"""
OWNER = f"{PREFIX}owner"
"""The reconciler that wants an object"""
DIGEST = f"{PREFIX}digest"
"""Of the object as it was wanted"""
NODE_PORTS = f"{PREFIX}node-ports"
"""Of a fragment: the node ports of its frontends by name, as JSON"""
STANDBY_PORTS = f"{PREFIX}standby-ports"
"""The same for their second ports, while `nodePorts` is swapped"""
PARAMETERS = f"{PREFIX}parameters"
"""Of the Ingresses' Service: the digest of the parameters that are in effect"""
HOST_AGES = f"{PREFIX}host-ages"
"""Of an Ingress' fragment: see `HostAges.record`"""


def owner_of(obj: Object) -> Work | None:
    """Return the reconciler that an object belongs to."""
    parts = obj["metadata"]["annotations"].get(OWNER, "").split("/")
    return Work(parts[0], Key(*parts[1:])) if len(parts) == 3 and "#" not in parts[0] else None


def digest_of(obj: Object) -> str:
    """Return the value of the annotation DIGEST for an object as its reconciler wants it."""
    return hashlib.sha256(orjson.dumps(obj, option=orjson.OPT_SORT_KEYS)).hexdigest()[:20]


def fragment_name(work: Work) -> str:
    """Return the name of the Secret with a reconciler's fragment."""
    return f"{work.kind.lower()}-{hashlib.sha256(str(work).encode()).hexdigest()[:20]}"
