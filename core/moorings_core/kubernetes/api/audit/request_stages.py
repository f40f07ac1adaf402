"""Audit trail of one request: passes its stages to the log. It is part of every request, so it does little work."""

from __future__ import annotations

import itertools
import random
import time
import uuid
from collections.abc import AsyncIterator, Callable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from moorings_core.base.http.message import Request, Response
from moorings_core.base.limits import MAX_AUDIT_EVENT_BYTES
from moorings_core.config.audit_policy import REQUEST
from moorings_core.kubernetes.api.access.attributes import Attributes, Decision
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

from .policy import RequestAuditConfig

HEADER = "audit-id"
MAX_ID_LENGTH = 64
TRUNCATED = {"audit.k8s.io/truncated": "true"}
"""Annotation of an event whose body was too long"""
_PROCESS = str(uuid.uuid4())[:24]
_numbers = itertools.count(random.getrandbits(40))


class Entry(NamedTuple):
    """One stage of one request, to be written by another thread. status 0: not known yet."""

    trail: Trail
    stage: str
    at: float
    status: int
    body: bytes


Put = Callable[[Entry], None]


@dataclass(slots=True)
class Trail:
    """A recorded request with its authorization attributes; the impersonated user, if any; the name of the object that it created."""

    put: Put
    audit_config: RequestAuditConfig
    request: Request
    attributes: Attributes
    target: RequestInfo | None
    id: str = ""
    received: float = 0
    impersonated_user: User | None = None
    decision: Decision | None = None
    created_name: str = ""
    annotations: Mapping[str, str] = field(default_factory=dict)
    """Audit annotations, of admission above all"""

    def begin(self) -> None:
        """Record the stage RequestReceived."""
        self.received = time.time()
        self.id = self.request.headers.get(HEADER, "")[:MAX_ID_LENGTH] or _new_id()
        self._note("RequestReceived", 0)

    def answered(self, response: Response) -> None:
        """Record the response; of a stream ResponseStarted now and ResponseComplete at its end."""
        response.headers["Audit-Id"] = self.id
        if response.stream is None and response.takeover is None:
            self._note("ResponseComplete", response.status, response.body)
            return
        self._note("ResponseStarted", response.status)
        if response.stream is not None:
            response.stream = self._followed(response.stream, response.status)
        elif response.takeover is not None:
            takeover = response.takeover

            async def followed(*connection: object) -> None:
                try:
                    await takeover(*connection)  # type: ignore[arg-type]
                finally:
                    self._note("ResponseComplete", response.status)

            response.takeover = followed

    def failed(self) -> None:
        """Record the stage Panic: the server itself failed."""
        self._note("Panic", 500)

    async def _followed(self, stream: AsyncIterator[bytes], status: int) -> AsyncIterator[bytes]:
        try:
            async for chunk in stream:
                yield chunk
        finally:
            self._note("ResponseComplete", status)

    def _note(self, stage: str, status: int, body: bytes = b"") -> None:
        if stage in self.audit_config.stages:
            kept = body if self.audit_config.level > REQUEST or status >= 400 else b""
            if len(kept) > MAX_AUDIT_EVENT_BYTES:
                kept, self.annotations = b"", {**self.annotations, **TRUNCATED}
            self.put(Entry(self, stage, time.time(), status, kept))


def _new_id() -> str:
    """Return an id that looks like a UUID: random for this process, then counted, which takes a tenth of the time."""
    return f"{_PROCESS}{next(_numbers):012x}"
