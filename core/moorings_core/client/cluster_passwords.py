"""Passwords of the cluster file, as nodes read them."""

import base64

from moorings_core.config import cluster_map
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, NotFound

from .resources import SECRETS


async def read_passwords(client: Client) -> dict[str, str]:
    """Return the passwords by name, or none without the right to read them. Raises ApiError."""
    try:
        secret = await client.get(SECRETS, cluster_map.NAME, cluster_map.NAMESPACE)
    except (NotFound, Forbidden):
        return {}
    return {name: base64.b64decode(value).decode() for name, value in (secret.get("data") or {}).items()}
