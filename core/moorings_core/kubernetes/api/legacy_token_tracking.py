"""Last use of legacy service account tokens: a label on their Secret with the date, by which unused ones can be found."""

import asyncio
from datetime import UTC, datetime, timedelta

from moorings_core.base.log import get_logger
from moorings_core.base.scheme.kinds import Kind
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.kubernetes.api.writing.writes import Writer
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, key_of, labels_of, uid_of

from .access.service_account_tokens import LAST_USED

log = get_logger(__name__)
DAY = "%Y-%m-%d"


class TokenLastUsed:
    """Writes the label in the background, once a day for each Secret. kind: of Secrets."""

    def __init__(self, writer: Writer, kind: Kind) -> None:
        self._writer, self._kind = writer, kind
        self._running: dict[Key, asyncio.Task[None]] = {}

    def note(self, secret: Object) -> None:
        """Record that a request has used the token of this Secret."""
        key, today = key_of(secret), datetime.now(UTC)
        days = (today.strftime(DAY), (today + timedelta(days=1)).strftime(DAY))
        if key in self._running or labels_of(secret).get(LAST_USED) in days:
            return
        task = self._running[key] = asyncio.get_running_loop().create_task(self._write(key, uid_of(secret), days[0]))
        task.add_done_callback(lambda _: self._running.pop(key, None))

    async def close(self) -> None:
        """Cancel the writes in progress."""
        for task in list(self._running.values()):
            task.cancel()
        await asyncio.gather(*self._running.values(), return_exceptions=True)

    async def _write(self, key: Key, uid: str, day: str) -> None:
        patch = {"metadata": {"uid": uid, "labels": {LAST_USED: day}}}
        try:
            await self._writer.patch(self._kind, key, patch, "merge", Context())
        except ApiError as error:
            log.warning("updating the last use of a token failed", secret=f"{key.namespace}/{key.name}", error=str(error))
