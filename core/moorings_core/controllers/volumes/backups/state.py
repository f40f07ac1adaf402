"""A task with what the caches have of its repository, claims and mover pod."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from moorings_core.client.resources import BACKUP_REPOSITORIES, BACKUP_TASKS, PERSISTENT_VOLUME_CLAIMS, PODS
from moorings_core.component_helpers.volume_backups import COMPLETED, FAILED, PENDING, PREPARING, RUNNING, repository_key
from moorings_core.component_helpers.volume_moves import move_of
from moorings_core.controllers import timestamps, writes
from moorings_core.controllers.framework import Intent, PendingEvent, Result, View
from moorings_core.controllers.volumes.mover_objects import BY_MOVE, own_metadata
from moorings_core.ports.objects import Object, Resource

POLL_SECONDS = 1.0
"""Nodes, snapshots and other tasks wake no task: an unfinished one looks at them this often"""


@dataclass(frozen=True)
class TaskState:
    """What a reconcile knows."""

    task: Object
    view: View
    now: datetime

    @property
    def resource(self) -> Resource:
        return BACKUP_TASKS[self.task["kind"]]

    @property
    def spec(self) -> Object:
        return self.task.get("spec") or {}

    @property
    def status(self) -> Object:
        return self.task.get("status") or {}

    @property
    def phase(self) -> str:
        return str(self.status.get("phase") or PENDING)

    @property
    def report(self) -> Object:
        """What the agent has written."""
        return self.status.get("mover") or {}

    @property
    def namespace(self) -> str:
        return str(self.task["metadata"]["namespace"])

    @property
    def uid(self) -> str:
        return str(self.task["metadata"]["uid"])

    @property
    def repository(self) -> Object | None:
        key = repository_key(self.task)
        return self.view.get(BACKUP_REPOSITORIES, key.name, key.namespace)

    @property
    def claim(self) -> Object | None:
        """The claim that the spec names; None if it is gone, or another one has its name."""
        claim = self.view.get(PERSISTENT_VOLUME_CLAIMS, self.spec.get("claimName", ""), self.namespace)
        return claim if claim is not None and self.status.get("claimUID") in (None, claim["metadata"]["uid"]) else None

    @property
    def movers(self) -> Sequence[Object]:
        return self.view.by_index(PODS, BY_MOVE, f"{self.namespace}/{self.uid}")

    def name_of(self, part: str) -> str:
        """Return the name of a temporary object of the task."""
        return f"backup-{self.uid[:13]}-{part}"

    def metadata(self, name: str) -> Object:
        """Return the metadata of an object that the task creates."""
        return own_metadata(self.task, name)

    def own_claim(self, name: str) -> Object | None:
        """Return a claim that the task has created and still owns."""
        claim = self.view.get(PERSISTENT_VOLUME_CLAIMS, name, self.namespace)
        return claim if claim is not None and move_of(claim) == self.uid else None

    def update(self, event: PendingEvent | None = None, /, **fields: object) -> Result:
        """Write fields of the status, on exactly the version that was read."""
        status: Object = {**self.status, **fields}
        status["message"] = status.get("message", "")[:1024]
        intents = [
            Intent(each.write, event, ignored_errors=each.ignored_errors) for each in writes.status(self.resource, self.task, status)
        ]
        return Result(intents, requeue_after=POLL_SECONDS)

    def wait(self, message: str) -> Result:
        """Stay in the phase, and say why."""
        return self.update(phase=self.phase, message=message)

    def prepare(self, node: str, **fields: object) -> Result:
        """Begin the task on a node."""
        return self.update(phase=PREPARING, message="", node=node, startTime=timestamps.stamp(self.now), **fields)

    def run(self, **fields: object) -> Result:
        """Hand the task to the agent."""
        return self.update(phase=RUNNING, message="", pod=self.name_of("mover"), **fields)

    def complete(self, message: str) -> Result:
        """End the task with success."""
        warning = self.report.get("warning")
        text = f"{message}; {warning}" if warning else message
        event = self._event(f"{self.task['kind']}Completed", text, is_warning=bool(warning)) if "claimName" in self.spec else None
        return self.update(event, phase=COMPLETED, message=text, completionTime=timestamps.stamp(self.now))

    def fail(self, reason: str, message: str) -> Result:
        """Give the task up. reason: one word for the cause, which is also that of the Event."""
        event = self._event(reason, message, is_warning=True)
        return self.update(event, phase=FAILED, reason=reason, message=message, completionTime=timestamps.stamp(self.now))

    def do(self, intents: Iterable[Intent]) -> Result:
        """Return writes, and show what the API has refused of earlier ones, such as a quota or a policy."""
        refusals = [str(error) for error in self.view.errors if error.code in (400, 403, 422)]
        message = self.wait(f"waiting for the API to accept: {refusals[0]}").intents if refusals else ()
        return Result([*intents, *message], requeue_after=POLL_SECONDS)

    def _event(self, reason: str, message: str, *, is_warning: bool) -> PendingEvent:
        text = f"{self.task['kind']} {self.task['metadata']['name']}: {message}"[:1000]
        return PendingEvent(self.claim or self.task, "Warning" if is_warning else "Normal", reason, text)
