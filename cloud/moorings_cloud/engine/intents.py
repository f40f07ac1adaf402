"""Intents: what a controller is about to do in the cloud, noted before it calls.

A controller that starts reads what an earlier one had begun, and lets the provider wait for the end of it: a late operation would undo
newer changes. The notes are in the ConfigMap kube-system/moorings-cloud-intents; there are as many as calls under way.
"""

import asyncio
import json
from collections.abc import Iterable, Sequence
from typing import NamedTuple, Protocol

from moorings_core.base.log import get_logger
from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object

log = get_logger(__name__)
NAMESPACE = "kube-system"
NAME = "moorings-cloud-intents"


class Intent(NamedTuple):
    """A call that is about to be made. token: what the call is made with, so that the cloud recognizes a repetition."""

    verb: str
    type: str
    name: str
    token: str


class IntentLog(Protocol):
    """Where intents are noted."""

    async def pending(self) -> Sequence[Intent]:
        """Return what was noted and not removed."""

    async def note(self, intents: Iterable[Intent]) -> None:
        """Make notes durable."""

    async def remove(self, intents: Iterable[Intent]) -> None:
        """Remove notes of calls that have ended; may take effect with the next note."""


class NoIntents:
    """For plans that are shown and not carried out, and for tests."""

    async def pending(self) -> Sequence[Intent]:
        """Return nothing."""
        return ()

    async def note(self, intents: Iterable[Intent]) -> None:
        """Do nothing."""

    async def remove(self, intents: Iterable[Intent]) -> None:
        """Do nothing."""


class ConfigMapIntents:
    """Intents in a ConfigMap. Notes that are made at the same time are written together."""

    def __init__(self, client: Client, name: str = NAME) -> None:
        self._client, self._name = client, name
        self._changes: dict[str, str | None] = {}
        self._writing = asyncio.Lock()

    async def pending(self) -> Sequence[Intent]:
        """Return what was noted and not removed. A note that can't be read is left out, and logged."""
        found = await find(self._client, CONFIG_MAPS, self._name, NAMESPACE)
        if found is None:
            return ()
        intents: list[Intent] = []
        for token, text in (found.get("data") or {}).items():
            try:
                verb, kind, name = json.loads(text)
                intents.append(Intent(str(verb), str(kind), str(name), token))
            except ValueError as error:
                log.warning("intent can't be read", token=token, error=str(error))
        return intents

    async def note(self, intents: Iterable[Intent]) -> None:
        """Make notes durable. Raises ApiError."""
        mine = {each.token: json.dumps([each.verb, each.type, each.name]) for each in intents}
        self._changes |= mine
        async with self._writing:
            if any(token in self._changes for token in mine):  # else another one has written them while this one waited
                await self._write()

    async def remove(self, intents: Iterable[Intent]) -> None:
        """Remove notes with the next ones that are written, or now where there are many."""
        self._changes |= {each.token: None for each in intents}

    async def clear(self) -> None:
        """Write what is to be removed."""
        async with self._writing:
            if self._changes:
                await self._write()

    async def _write(self) -> None:
        changes, self._changes = self._changes, {}
        try:
            await self._client.patch(CONFIG_MAPS, self._name, NAMESPACE, {"data": changes})
        except NotFound:
            data = {token: text for token, text in changes.items() if text is not None}
            obj: Object = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": self._name, "namespace": NAMESPACE}, "data": data}
            try:
                await self._client.create(CONFIG_MAPS, obj)
            except AlreadyExists:
                self._changes = changes | self._changes
                await self._write()
        except BaseException:
            self._changes = changes | self._changes
            raise
