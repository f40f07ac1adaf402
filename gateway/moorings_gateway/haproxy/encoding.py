"""Users' text on its way to HAProxy: only letters, digits and a few signs reach a configuration, map or command."""

import hashlib
import re
from functools import lru_cache
from typing import Any
from urllib.parse import quote

from moorings_core.base.addresses import url_host
from moorings_gateway.node.endpoint_counts import Address

NAME = re.compile(r"[A-Za-z0-9_./*-]*")


def digest(text: str | bytes) -> str:
    """Return a short name for a text, long enough to resist collisions."""
    return hashlib.blake2b(text.encode() if isinstance(text, str) else text, digest_size=12).hexdigest()


@lru_cache(maxsize=4096)
def frontend_id(name: str) -> str:
    """Return the name of a frontend in HAProxy."""
    return name.replace(":", "") if name.startswith("ingress:") else digest(name)


def word(text: str) -> str:
    """Return a host name or an object's name, which the API has validated, and anything else percent-encoded."""
    return text if NAME.fullmatch(text) else quote(text, "/*")


def lua(value: Any) -> str:
    """Return JSON's values as a Lua expression without spaces; `d` decodes a string."""
    if isinstance(value, str):
        return f"'{value}'" if NAME.fullmatch(value) else f"d'{quote(value, '')}'"
    if isinstance(value, dict):
        return "{" + ",".join([_field(name) + lua(each) for name, each in value.items() if each is not None]) + "}"
    if isinstance(value, (list, tuple)):
        return "{" + ",".join(map(lua, value)) + "}"
    return str(value).lower()


@lru_cache(maxsize=256)
def _field(name: str) -> str:
    return f"[{lua(name)}]="


def address(endpoint: Address) -> str:
    """Return an endpoint as HAProxy writes it."""
    return f"{url_host(endpoint[0])}:{endpoint[1]:d}"
