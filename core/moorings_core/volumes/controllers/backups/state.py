"""A task with what the caches have of its repository, claims and mover pod."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from moorings_core.base.component_helpers.volume_marks import move_of
from moorings_core.client.resources import BACKUP_REPOSITORIES, BACKUP_TASKS, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.api import version_skew
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.framework import Intent, PendingEvent, Result, View
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, Resource, is_deleting, name_of, namespace_of, spec_of, status_of, uid_of
from moorings_core.volumes.controllers.mover_objects import BY_CLAIM, BY_MOVE, own_metadata
from moorings_core.volumes.controllers.moves.state import patch, users_of
from moorings_core.volumes.volume_backups import COMPLETED, FAILED, PENDING, PREPARING, RUNNING, repository_key

POLL_SECONDS = 1.0
"""Nodes and the snapshots of a group wake no task: an unfinished one looks at them this often"""
PARALLEL_TASKS = 3
"""Sets and requests that run at once for one repository, uploads of one set, and restores for each node"""


def is_bound(claim: Object | None) -> bool:
    """Whether a claim exists and has its volume."""
    return claim is not None and status_of(claim).get("phase") == "Bound"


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
        return spec_of(self.task)

    @property
    def status(self) -> Object:
        return status_of(self.task)

    @property
    def phase(self) -> str:
        return str(self.status.get("phase") or PENDING)

    @property
    def report(self) -> Object:
        """What the agent has written."""
        return self.status.get("mover") or {}

    @property
    def namespace(self) -> str:
        return namespace_of(self.task)

    @property
    def uid(self) -> str:
        return uid_of(self.task)

    @property
    def repository(self) -> Object | None:
        key = repository_key(self.task)
        return self.view.get(BACKUP_REPOSITORIES, key.name, key.namespace)

    @property
    def claim(self) -> Object | None:
        """The claim that the spec names; None if it is gone, or another one has its name."""
        claim = self.view.get(PERSISTENT_VOLUME_CLAIMS, self.spec.get("claimName", ""), self.namespace)
        return claim if claim is not None and self.status.get("claimUID") in (None, uid_of(claim)) else None

    @property
    def claim_name(self) -> str:
        return str(self.spec["claimName"])

    @property
    def users(self) -> list[Object]:
        """The pods on nodes that have the claim and have not finished."""
        users = users_of(self.view.by_index(PODS, BY_CLAIM, f"{self.namespace}/{self.claim_name}"))
        return [pod for pod in users if not pods.is_finished(pod)]

    @property
    def lost_volume(self) -> str:
        """Why the claim no longer has the volume that the task began with, or ""."""
        if self.claim is None or is_deleting(self.claim) or self.view.get(PERSISTENT_VOLUMES, self.status["volume"]) is None:
            return "the claim or its volume was deleted"
        return "" if self.claim["spec"].get("volumeName") == self.status["volume"] else "the claim was moved to another volume meanwhile"

    @property
    def existing_volume(self) -> Object:
        """The volume of a task without `lost_volume`."""
        volume = self.view.get(PERSISTENT_VOLUMES, self.status["volume"])
        assert volume is not None
        return volume

    @property
    def refusal(self) -> str:
        """What the API has refused of the last writes, such as for a quota or a policy, or ""."""
        return next((str(error) for error in self.view.errors if error.code in (400, 403, 422)), "")

    @property
    def movers(self) -> Sequence[Object]:
        return self.view.by_index(PODS, BY_MOVE, f"{self.namespace}/{self.uid}")

    def best_node(self, nodes: Iterable[str]) -> str:
        """Return the node that has opened the repository first, if it is among some."""
        usual = status_of(self.repository or {}).get("node")
        return min(nodes, key=lambda node: (node != usual, node))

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
        """Begin the task on a node, unless its agent is too old, and might ignore a part of it."""
        if version_skew.has_old_agent(self.view.get(NODES, node) or {}):
            return self.fail("AgentTooOld", f"{version_skew.complaint([node])}: {version_skew.ADVICE}")
        return self.update(phase=PREPARING, message="", node=node, startTime=timestamps.stamp(self.now), **fields)

    def run(self, **fields: object) -> Result:
        """Hand the task to the agent."""
        return self.update(phase=RUNNING, message="", pod=self.name_of("mover"), **fields)

    def complete(self, message: str) -> Result:
        """End the task with success."""
        warning = "; ".join(filter(None, (self.report.get("warning"), self.status.get("classNote"))))
        text = f"{message}; {warning}" if warning else message
        event = self._event(f"{self.task['kind']}Completed", text, is_warning=bool(warning)) if "claimName" in self.spec else None
        completion = self.update(event, phase=COMPLETED, message=text, completionTime=timestamps.stamp(self.now))
        return Result([*self._note_damage(), *completion.intents], requeue_after=POLL_SECONDS)

    def _note_damage(self) -> list[Intent]:
        repository, count = self.repository, self.report.get("damaged")
        if repository is None or count in (None, status_of(repository).get("damaged", 0)):
            return []
        return [patch(BACKUP_REPOSITORIES, repository, {"status": {"damaged": count}}, "status")]

    def fail(self, reason: str, message: str) -> Result:
        """Give the task up. reason: one word for the cause, which is also that of the Event."""
        event = self._event(reason, message, is_warning=True)
        return self.update(event, phase=FAILED, reason=reason, message=message, completionTime=timestamps.stamp(self.now))

    def do(self, intents: Iterable[Intent]) -> Result:
        """Return writes, and show what the API has refused of earlier ones."""
        message = self.wait(f"waiting for the API to accept: {self.refusal}").intents if self.refusal else ()
        return Result([*intents, *message], requeue_after=POLL_SECONDS)

    def _event(self, reason: str, message: str, *, is_warning: bool) -> PendingEvent:
        text = f"{self.task['kind']} {name_of(self.task)}: {message}"[:1000]
        return PendingEvent(self.claim or self.task, "Warning" if is_warning else "Normal", reason, text)
