"""Creates, lists and revokes grants."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

import jwt

from moorings_core.base.terminal.progress import say
from moorings_core.client.paging import all_of
from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, NAMESPACES, ROLE_BINDINGS, SERVICE_ACCOUNTS
from moorings_core.ports.client import Client, Delete
from moorings_core.ports.errors import AlreadyExists, MooringsError, NotFound
from moorings_core.ports.objects import Object, Resource, annotation_of, key_of, labels_of, name_of, uid_of

from . import guards, objects
from .objects import ALL_NAMESPACES, BINDING_PREFIX, EXPIRES, KEY, LABEL, NAMESPACE, Grant, Rights
from .revocations import note_revocation

BINDINGS = (ROLE_BINDINGS, CLUSTER_ROLE_BINDINGS)


class NoGrant(MooringsError):
    """Nobody has access under a name."""

    exit_code = 4


async def grant(client: Client, holder: str, rights: Rights, seconds: int, save_token: Callable[[str], None]) -> Grant:
    """Create a grant. The holder's earlier ones are revoked only after the new token is saved. Raises MooringsError, OSError."""
    await guards.require_limited(client, holder, rights)
    await _ensure_namespace(client)
    earlier = await _deletions(client, holder)
    previous = [Grant.of(account).rights for account in await _accounts(client, f"{LABEL}={holder}")]
    account = name_of(await client.create(SERVICE_ACCOUNTS, objects.account_for(holder, rights)))
    for namespace in rights.namespaces:
        await client.create(*objects.binding_for(holder, account, rights.role, namespace))
    token, expires = await _request_token(client, account, seconds)
    save_token(token)
    annotations = {EXPIRES: expires, KEY: jwt.get_unverified_header(token).get("kid", "")}
    finished = await client.patch(SERVICE_ACCOUNTS, account, NAMESPACE, {"metadata": {"annotations": annotations}})
    if earlier:
        for old in previous:
            say(f"revoking the earlier access of {holder}: {old}")
        await _delete(client, earlier)
    return Grant.of(finished)


async def list_grants(client: Client) -> list[Grant]:
    """Return all grants, including expired ones, with the namespaces in which they still have a binding. Raises ApiError."""
    bindings = [binding for resource in BINDINGS for binding in await all_of(client, resource, labels=LABEL)]
    bound = {(name_of(binding), key_of(binding).namespace or ALL_NAMESPACES) for binding in bindings}
    trusted = {key["kid"] for key in (await client.document("/openid/v1/jwks", {}))["keys"]}
    grants = []
    for account in await _accounts(client, LABEL):
        recorded = Grant.of(account)
        namespaces = tuple(name for name in recorded.rights.namespaces if (BINDING_PREFIX + name_of(account), name) in bound)
        is_key_retired = annotation_of(account, KEY) not in ("", *trusted)
        grants.append(replace(recorded, rights=Rights(recorded.rights.role, namespaces), is_key_retired=is_key_retired))
    return grants


async def revoke(client: Client, holder: str, *, dry_run: bool = False) -> None:
    """Delete the objects of a holder's grants. Raises NoGrant, ApiError."""
    deletions = await _deletions(client, holder)
    if not deletions:
        raise NoGrant(f"{holder} has no access to revoke: `moorings access list` shows who has")
    if not dry_run:
        await _delete(client, deletions)


async def _ensure_namespace(client: Client) -> None:
    with suppress(AlreadyExists):
        await client.create(NAMESPACES, {"metadata": {"name": NAMESPACE, "labels": {LABEL: ""}}})
    if LABEL not in labels_of(await client.get(NAMESPACES, NAMESPACE)):
        raise MooringsError(
            f"the namespace {NAMESPACE} was not created by this command, and its users could get the tokens: "
            f"if only administrators can write to it, run `kubectl label namespace {NAMESPACE} {LABEL}=`"
        )


async def _request_token(client: Client, account: str, seconds: int) -> tuple[str, str]:
    request = {
        "apiVersion": "authentication.k8s.io/v1",
        "kind": "TokenRequest",
        "metadata": {"namespace": NAMESPACE},
        "spec": {"expirationSeconds": seconds},
    }
    status = (await client.create(SERVICE_ACCOUNTS, request, subresource="token", name=account))["status"]
    return status["token"], status["expirationTimestamp"]


async def _accounts(client: Client, selector: str) -> list[Object]:
    return list(filter(objects.is_own_account, await all_of(client, SERVICE_ACCOUNTS, NAMESPACE, labels=selector)))


async def _deletions(client: Client, holder: str) -> list[Delete]:
    """Accounts come first, because their tokens end with them."""
    selector = f"{LABEL}={holder}"
    deletions = [_deletion(SERVICE_ACCOUNTS, account) for account in await _accounts(client, selector)]
    for resource in BINDINGS:
        for binding in await all_of(client, resource, labels=selector):
            if objects.is_own_binding(binding):
                deletions.append(_deletion(resource, binding))
            else:
                say(f"warning: the {resource.kind} {key_of(binding)} stays, because someone else has created or changed it")
    return deletions


def _deletion(resource: Resource, obj: Object) -> Delete:
    key = key_of(obj)
    return Delete(resource, key.namespace, key.name, uid=uid_of(obj))


async def _delete(client: Client, deletions: Sequence[Delete]) -> None:
    await note_revocation(client, (deletion.name for deletion in deletions if deletion.resource == SERVICE_ACCOUNTS))
    for deletion in deletions:
        with suppress(NotFound):
            await client.delete(deletion.resource, deletion.name, deletion.namespace, uid=deletion.uid)
