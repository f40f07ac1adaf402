"""Secrets for calls of CSI drivers, read again for every call."""

import base64

from moorings_core.client.resources import SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import BadRequest, NotFound
from moorings_core.ports.objects import Key, Object


async def read(client: Client, secret: Key | None) -> dict[str, str]:
    """Return the data of a secret, nothing where none is named. Raises ApiError."""
    if secret is None:
        return {}
    try:
        data = (await client.get(SECRETS, secret.name, secret.namespace)).get("data") or {}
    except NotFound as error:
        raise NotFound(f"{error.message} in namespace {secret.namespace}", details=error.details) from None
    return {name: _text(value, name, secret) for name, value in data.items()}


def _text(value: str, name: str, secret: Key) -> str:
    try:
        return base64.b64decode(value).decode()
    except UnicodeDecodeError:  # its message would quote a byte of the value
        raise BadRequest(f"the key {name} of Secret {secret} is not UTF-8 text, which CSI requires: encode it with base64") from None


def key(reference: Object | None) -> Key | None:
    """Return the secret that a SecretReference names."""
    return Key(reference["namespace"], reference["name"]) if reference and reference.get("name") else None
