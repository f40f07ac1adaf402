"""Chooses the client for the requests of stages: the in-process one authorizes nothing, and lists custom resources only as stored."""

from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.client.http import HttpClient
from moorings_core.ports.client import Client, Create, Patch, Write
from moorings_core.ports.errors import ApiError, Forbidden
from moorings_core.ports.objects import Object, Resource

from .kinds import is_custom


@dataclass(frozen=True, slots=True)
class CreateAs(Create):
    """A create for `Router.commit`. user: the impersonated user, "" for none."""

    user: str = ""


@dataclass(frozen=True, slots=True)
class PatchAs(Patch):
    """A patch for `Router.commit`. user: the impersonated user, "" for none."""

    user: str = ""


class Router:
    """A `driver.Committer`. https: a client of the same API whose user may impersonate, or None."""

    def __init__(self, client: Client, https: HttpClient | None) -> None:
        self._client, self._https = client, https

    def client_for(self, resource: Resource) -> Client:
        """Return the client for a resource."""
        return self._https if self._https is not None and is_custom(resource) else self._client

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        """Do independent writes, in one batch for each resource and user."""
        batches: dict[tuple[Resource, str], list[int]] = {}
        for index, write in enumerate(writes):
            batches.setdefault((write.resource, write.user if isinstance(write, CreateAs | PatchAs) else ""), []).append(index)
        results: dict[int, Object | ApiError] = {}
        for (resource, user), indexes in batches.items():
            results.update(zip(indexes, await self._commit(resource, user, [writes[index] for index in indexes]), strict=True))
        return [results[index] for index in range(len(writes))]

    async def _commit(self, resource: Resource, user: str, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        if not user:
            return await self.client_for(resource).commit(writes)
        if self._https is None:
            return [Forbidden(f"impersonating {user!r} needs a client over HTTPS")] * len(writes)
        return await self._https.commit_as(user, writes)
