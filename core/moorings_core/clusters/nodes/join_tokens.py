"""Creates, lists and deletes the tokens with which nodes join."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from moorings_core.base.command_errors import BadArgument
from moorings_core.base.pki import join_token
from moorings_core.base.pki.join_token import NAMESPACE, PREFIX, JoinToken
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import SECRETS
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, annotations_of, name_of


class NoSuchToken(MooringsError):
    """No join token has that id."""

    exit_code = 4


class TokenRemains(MooringsError):
    """A token still exists after its deletion."""


@dataclass(frozen=True, slots=True)
class ListedToken:
    """A token without its secret. node: the one that has used it or may use it, "" for any."""

    identity: str
    expires: datetime | None
    is_used: bool
    node: str


async def create(client: HttpClient, seconds: float, node: str) -> JoinToken:
    """Store and return a new token. node: "" for any. Raises BadArgument."""
    if not client.credentials.ca:
        raise BadArgument("the kubeconfig names no certificate authority, whose fingerprint a token carries")
    token = JoinToken.create(client.credentials.ca.read())
    await client.create(SECRETS, token.as_secret(datetime.now(UTC) + timedelta(seconds=seconds), node))
    return token


async def list_tokens(client: HttpClient) -> list[ListedToken]:
    """Return the cluster's tokens."""
    return [_listed(secret) for secret in (await client.list(SECRETS, NAMESPACE, labels=join_token.LABEL)).items]


async def delete(client: HttpClient, identity: str, *, dry_run: bool) -> None:
    """Delete a token. Raises NoSuchToken, TokenRemains."""
    if (metadata := await _metadata(client, identity)) is None:
        raise NoSuchToken(f"no join token has the id {identity!r}: `moorings token list` shows them")
    if dry_run:
        return
    await client.delete(SECRETS, metadata["name"], NAMESPACE, uid=metadata["uid"])
    if await _metadata(client, identity):
        raise TokenRemains(f"the Secret {NAMESPACE}/{metadata['name']} still exists: check its finalizers")


def _listed(secret: Object) -> ListedToken:
    annotations = annotations_of(secret)
    user = annotations.get(join_token.USED_BY, "").partition(" ")[0]
    identity = name_of(secret).removeprefix(PREFIX)
    return ListedToken(identity, join_token.expiration(secret), bool(user), user or annotations.get(join_token.NODE, ""))


async def _metadata(client: HttpClient, identity: str) -> Object | None:
    secrets = (await client.list(SECRETS, NAMESPACE, labels=join_token.LABEL)).items
    return next((secret["metadata"] for secret in secrets if name_of(secret) == PREFIX + identity), None)
