"""Passwords of the cluster file: kept in the Secret kube-system/moorings, which nodes and administrators read, and not in the ConfigMap.

An agent that reads the Secret says so on its Node. As long as one of the nodes does not, the ConfigMap keeps what it has: an agent of an
earlier release that starts again reads nothing else.
"""

import asyncio
import base64
from collections.abc import Mapping

from moorings_core.base.log import get_logger
from moorings_core.client.resources import CONFIG_MAPS, NODES, SECRETS
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import extract_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Conflict, NotFound
from moorings_core.ports.node import READS_PASSWORDS
from moorings_core.ports.objects import Object, annotations_of, resource_version_of
from moorings_core.ports.simulation import REAL_NODES

log = get_logger(__name__)
POLL_SECONDS = 2.0


def secret_of(passwords: Mapping[str, str]) -> Object:
    """Return the Secret that holds passwords by name."""
    data = {name: base64.b64encode(password.encode()).decode() for name, password in sorted(passwords.items())}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": NAME, "namespace": NAMESPACE}, "type": "Opaque", "data": data}


async def keep_passwords(client: Client) -> None:
    """Move passwords that stand in the ConfigMap, until cancelled: an administrator may write some there at any time."""
    waiting = False
    while True:
        try:
            waits = await move_passwords(client)
            if waits and not waiting:
                log.warning("passwords stay in the ConfigMap, which agents of an earlier release read", nodes=waits)
            waiting = bool(waits)
        except Conflict:
            log.debug("the ConfigMap was changed meanwhile")
        except ApiError as error:
            log.warning("moving passwords of the cluster file failed", error=str(error))
        await asyncio.sleep(POLL_SECONDS)


async def move_passwords(client: Client) -> int:
    """Move passwords from the ConfigMap to the Secret; return how many nodes still need them there. Raises ApiError."""
    try:
        stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    except NotFound:
        return 0
    text, passwords = extract_passwords((stored.get("data") or {}).get(FILE, ""))
    if not passwords:
        return 0
    await write_passwords(client, passwords)
    nodes = (await client.list(NODES, labels=REAL_NODES)).items
    waits = [node for node in nodes if annotations_of(node).get(READS_PASSWORDS) != "true"]
    if not waits:
        patch = {"metadata": {"resourceVersion": resource_version_of(stored)}, "data": {FILE: text}}
        await client.patch(CONFIG_MAPS, NAME, NAMESPACE, patch)
        log.info("passwords of the cluster file moved to the Secret", names=",".join(passwords))
    return len(waits)


async def write_passwords(client: Client, passwords: Mapping[str, str]) -> None:
    """Write passwords into the Secret, in place of those of the same names. Raises ApiError."""
    wanted = secret_of(passwords)
    try:
        stored = await client.get(SECRETS, NAME, NAMESPACE)
    except NotFound:
        await client.create(SECRETS, wanted)
        return
    if not wanted["data"].items() <= (stored.get("data") or {}).items():
        await client.patch(SECRETS, NAME, NAMESPACE, {"data": wanted["data"]})
