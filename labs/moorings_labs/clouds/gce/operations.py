"""Asynchronous operations: what a call asks for takes effect when its operation ends."""

import secrets
import threading
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime

from .call import Call
from .documents import Json
from .errors import GceError, invalid, not_ready
from .links import Links
from .store import Store

Effect = Callable[[], None]
MOST_PENDING = 32
"""Operations that one resource can have at a time; as clients report, there is no official number"""


def timestamp() -> str:
    """Return the present time as the API writes it."""
    return datetime.now(UTC).isoformat(timespec="milliseconds")


def number() -> str:
    """Return a new id."""
    return str(secrets.randbits(62) + 1)


@dataclass
class Job:
    """What an operation still has to do. effect may raise GceError; undo: for one that fails. exclusive: nobody else may use the target."""

    path: str
    due: float
    effect: Effect
    undo: Effect | None
    target: str
    exclusive: bool
    error: GceError | None


class Operations:
    """seconds: how long an operation takes unless a hook says otherwise; math.inf: until `finish`. Callers hold `changed`."""

    def __init__(self, store: Store, links: Links) -> None:
        self.seconds = 0.0
        self.wait_seconds = 120.0
        self.answers_pending = False
        """Whether clients have to wait even for an operation that has succeeded at once, as they do for all of Google's"""
        self.changed = threading.Condition(threading.RLock())
        self._store, self._links = store, links
        self._jobs: list[Job] = []
        self._requests: dict[tuple[str | None, str, str], str] = {}
        self._closed = False

    def repeated(self, call: Call) -> Json | None:
        """Return the operation that a call with the same requestId has started."""
        request = call.parameters.get("requestId")
        if request and not valid_request(request):
            raise invalid("requestId", request, "Must be a UUID other than zero.")
        path = self._requests.get((request, call.method, call.path))
        return dict(self._store[path]) if path else None

    def start(self, call: Call, effect: Effect, *, target: str = "", undo: Effect | None = None, exclusive: bool = False) -> Json:
        """Start an operation and return its document. exclusive: nobody may use the target before it ends."""
        target = target or call.path
        if sum(job.target == target for job in self._jobs) >= MOST_PENDING:
            raise GceError(403, "rateLimitExceeded", "Too many pending operations on a resource.")
        operation = self._document(call, target)
        path = f"{call.scope}/operations/{operation['name']}"
        self._store.put(path, operation)
        if request := call.parameters.get("requestId"):
            self._requests[request, call.method, call.path] = path
        seconds = self.seconds if call.operation_seconds is None else call.operation_seconds
        error = OperationFailed(*call.operation_error) if call.operation_error else None
        self._jobs.append(Job(path, time.monotonic() + seconds, effect, undo, target, exclusive, error))
        first = dict(operation)
        self.settle()
        if self.answers_pending and "error" not in operation:
            return first
        return dict(operation) if operation["status"] == "DONE" else first

    def _document(self, call: Call, target: str) -> Json:
        name, now = f"operation-{time.time_ns() // 1_000_000}-{secrets.token_hex(8)}", timestamp()
        path = f"{call.scope}/operations/{name}"
        kind, _, scope = call.scope.partition("/")
        request = call.parameters.get("requestId")
        return {
            "kind": "compute#operation", "id": number(), "name": name, "operationType": call.verb, "status": "PENDING", "progress": 0,
            "targetLink": self._links.url(target), "targetId": (self._store.get(target) or {}).get("id", "0"), "user": "double@example.com",
            "insertTime": now, "startTime": now, "selfLink": self._links.url(path),
            **({kind[:-1]: self._links.url(call.scope)} if scope else {}), **({"clientOperationId": request} if request else {}),
        }  # fmt: skip

    def settle(self) -> None:
        """End all operations that are due, in the order in which they are."""
        now = time.monotonic()
        due = sorted((job for job in self._jobs if job.due <= now), key=lambda job: job.due)
        self._jobs = [job for job in self._jobs if job.due > now]
        for job in due:
            self._end(job)

    def finish(self) -> None:
        """End all operations, whatever time they have left."""
        with self.changed:
            for job in self._jobs:
                job.due = min(job.due, time.monotonic())
            self.settle()

    def _end(self, job: Job) -> None:
        operation = self._store[job.path]
        try:
            if job.error:
                raise job.error
            job.effect()
        except GceError as error:
            operation["error"] = {"errors": [{"code": error.code, "message": error.message}]}
            operation.update(httpErrorStatusCode=error.status, httpErrorMessage=error.reason)
            if job.undo:
                job.undo()
        operation.update(status="DONE", progress=100, endTime=timestamp())
        self.changed.notify_all()

    def require_free(self, path: str) -> None:
        """Raise GceError where a resource is just being made or deleted."""
        if any(job.exclusive and job.target == path for job in self._jobs):
            raise not_ready(self._links.short(path))

    def read(self, path: str) -> Json:
        """Return an operation; it runs once somebody has looked."""
        operation = self._store[path]
        shown = dict(operation)
        if operation["status"] == "PENDING":
            operation["status"] = "RUNNING"
        return shown

    def wait(self, path: str) -> Json:
        """Return an operation when it has ended or the time for waiting is over."""
        end = time.monotonic() + self.wait_seconds
        while self._store[path]["status"] != "DONE" and time.monotonic() < end and not self._closed:
            due = min((job.due for job in self._jobs if job.path == path), default=end)
            self.changed.wait(max(min(due, end) - time.monotonic(), 0.001))
            self.settle()
        return self.read(path)

    def close(self) -> None:
        """Let all who wait go."""
        with self.changed:
            self._closed = True
            self.changed.notify_all()


class OperationFailed(GceError):
    """What a test wants an operation to end with."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(400, "operationFailed", message)
        self._code = code

    @property
    def code(self) -> str:
        return self._code


def valid_request(text: str) -> bool:
    try:
        return uuid.UUID(text).int != 0
    except ValueError:
        return False
