"""Chooses the client for the requests of stages: the in-process one authorizes nothing."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.client.http import HttpClient
from moorings_core.ports.client import Client, Create, Patch, Write
from moorings_core.ports.errors import ApiError, Forbidden
from moorings_core.ports.objects import Object


@dataclass(frozen=True, slots=True)
class CreateAs(Create):
    """A create for `Router.commit`. user: who is impersonated; "": nobody."""

    user: str = ""


@dataclass(frozen=True, slots=True)
class PatchAs(Patch):
    """A patch for `Router.commit`. user: who is impersonated; "": nobody."""

    user: str = ""


class Router:
    """A `driver.Committer`. https: a client of the same API whose user may impersonate, or None."""

    def __init__(self, client: Client, https: HttpClient | None) -> None:
        self._client, self._https = client, https

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        """Do independent writes, in one batch for each user."""
        batches: dict[str, list[int]] = {}
        for index, write in enumerate(writes):
            batches.setdefault(write.user if isinstance(write, CreateAs | PatchAs) else "", []).append(index)
        results: dict[int, Object | ApiError] = {}
        for user, indexes in batches.items():
            results.update(zip(indexes, await self._commit(user, [writes[index] for index in indexes]), strict=True))
        return [results[index] for index in range(len(writes))]

    async def _commit(self, user: str, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        if not user:
            return await self._client.commit(writes)
        if self._https is None:
            return [Forbidden(f"impersonating {user!r} needs a client over HTTPS")] * len(writes)
        return await self._https.commit_as(user, writes)
