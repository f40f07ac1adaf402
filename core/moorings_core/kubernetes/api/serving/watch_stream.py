"""Watch stream: the response of a watch, a line for each event.

While the stream is idle, an event is written directly to the connection if that has room: with a thousand watchers this takes a third
of the time of waking each.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractContextManager, aclosing
from dataclasses import dataclass

import orjson

from moorings_core.base.http.message import Write
from moorings_core.kubernetes.api.encoding import codec
from moorings_core.kubernetes.api.encoding.codec import OutputOptions
from moorings_core.kubernetes.api.flowcontrol.watch_tracker import Sent
from moorings_core.kubernetes.api.reading.reads import Reader
from moorings_core.kubernetes.api.reading.version_conversion import Converter
from moorings_core.kubernetes.api.reading.watches import Event, Watcher
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Resource


@dataclass(slots=True)
class WatchStream:
    """The response of one watch. fields: a selector that is applied after conversion."""

    watcher: Watcher
    reader: Reader
    converter: Converter
    resource: Resource
    how: OutputOptions
    fields: str = ""
    _write: Write | None = None
    _first: bool = True
    """Whether no event has been sent: a table's columns are described once"""

    def push(self, write: Write) -> None:
        """Set the function that writes to the connection directly."""
        self._write = write

    async def lines(self, seconds: float, counted: AbstractContextManager[Sent]) -> AsyncIterator[bytes]:
        """Yield the lines until the timeout."""
        converts = self.converter.converts(self.resource)
        source = self.watcher.events(self.reader)
        if converts:
            source = self.converter.events(source, self.resource, self.fields)
        form = f"{self.how.form}/{self.how.include}/{self.how.version}" + (f"/{self.resource.api_version}" if converts else "")
        yield b""
        with counted as sent:
            if self._write is not None and not converts:
                self.watcher.push = self._pushed(self._write, form, sent)
            try:
                async with asyncio.timeout(seconds), aclosing(source) as events:
                    async for event in events:
                        line = self._line(event, form, kept=not converts)
                        sent(event.type, len(line))
                        yield line
            except TimeoutError:
                return
            except ApiError as error:
                yield b'{"type":"ERROR","object":%b}\n' % orjson.dumps(error.status())
            finally:
                self.watcher.push = None  # it refers to this object and to the connection, and a server makes no full collection

    def _pushed(self, write: Write, form: str, sent: Sent) -> Callable[[Event], bool]:
        def push(event: Event) -> bool:
            line = self._line(event, form, kept=True)
            if not write(line):
                return False
            sent(event.type, len(line))
            return True

        return push

    def _line(self, event: Event, form: str, *, kept: bool) -> bytes:
        """Return an event's line, encoded once for all watchers with the same output format. kept: the stored encoding can be used."""
        change, first = event.change, self._first and self.how.form == "table"
        self._first = False
        if change is None:
            return codec.encode_event(self.resource, event.type, event.object, None, self.how, first=first)
        name = f"{event.type}/{form}/{first}"
        encoded = {} if change.encoded is None else change.encoded
        line = encoded.get(name)
        if line is None:
            body = change.new.body if change.new is not None and event.type != "DELETED" and kept else None
            line = encoded[name] = codec.encode_event(self.resource, event.type, event.object, body, self.how, first=first)
        return line
