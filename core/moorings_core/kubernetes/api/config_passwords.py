"""Passwords of the cluster file: kept in the Secret kube-system/moorings, which nodes and administrators read, and not in the ConfigMap."""

import asyncio
import base64
from collections.abc import Mapping

from moorings_core.base.log import get_logger
from moorings_core.client.editing import only_for
from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS, SECRETS
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import extract_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Conflict
from moorings_core.ports.objects import Object

log = get_logger(__name__)
POLL_SECONDS = 2.0


def secret_of(passwords: Mapping[str, str]) -> Object:
    """Return the Secret that holds passwords by name."""
    data = {name: base64.b64encode(password.encode()).decode() for name, password in sorted(passwords.items())}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": NAME, "namespace": NAMESPACE}, "type": "Opaque", "data": data}


async def keep_passwords(client: Client) -> None:
    """Move passwords that stand in the ConfigMap, until cancelled: an administrator may write some there at any time."""
    while True:
        try:
            await move_passwords(client)
        except Conflict:
            log.debug("the ConfigMap was changed meanwhile")
        except ApiError as error:
            log.warning("moving passwords of the cluster file failed", error=str(error))
        await asyncio.sleep(POLL_SECONDS)


async def move_passwords(client: Client) -> None:
    """Move passwords from the ConfigMap to the Secret. Raises ApiError."""
    stored = await find(client, CONFIG_MAPS, NAME, NAMESPACE)
    if stored is None:
        return
    text, passwords = extract_passwords((stored.get("data") or {}).get(FILE, ""))
    if not passwords:
        return
    await write_passwords(client, passwords)
    await client.patch(CONFIG_MAPS, NAME, NAMESPACE, only_for(stored, {"data": {FILE: text}}))
    log.info("passwords of the cluster file moved to the Secret", names=",".join(passwords))


async def write_passwords(client: Client, passwords: Mapping[str, str]) -> None:
    """Write passwords into the Secret, in place of those of the same names. Raises ApiError."""
    wanted = secret_of(passwords)
    stored = await find(client, SECRETS, NAME, NAMESPACE)
    if stored is None:
        await client.create(SECRETS, wanted)
    elif not wanted["data"].items() <= (stored.get("data") or {}).items():
        await client.patch(SECRETS, NAME, NAMESPACE, {"data": wanted["data"]})
