"""Follows the tasks that the backup verbs create. The cluster goes on without the command."""

import asyncio
import shutil
import sys
from collections.abc import Sequence
from contextlib import suppress
from fractions import Fraction

from moorings_core.base.terminal.progress import CLEAR_LINE, say
from moorings_core.client import resources
from moorings_core.client.resources import BACKUP_TASKS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound, ServerTimeout, ServiceUnavailable
from moorings_core.ports.objects import Object, key_of, namespace_of, status_of
from moorings_core.volumes.volume_backups import COMPLETED, is_finished

from .following import POLL_SECONDS, amount, bar
from .repositories import BackupError

REQUESTS_PER_SECOND = 20
ADVICE = {"WrongPassword": "; give the right one with --password-file"}


class TaskFailed(BackupError):
    """A task has failed. reason: one word for the cause."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(f"{reason}: {message}{ADVICE.get(reason, '')}")
        self.reason = reason


def repository_fields(repository: Object, namespace: str) -> Object:
    """Return the fields by which an object of a namespace names a repository."""
    key = key_of(repository)
    return {"repositoryName": key.name} | ({} if key.namespace == namespace else {"repositoryNamespace": key.namespace})


async def create(client: Client, task: Object) -> Object:
    """Create a task of any kind. Raises ApiError."""
    return await client.create(BACKUP_TASKS[task["kind"]], task)


async def follow_all(client: Client, tasks: Sequence[Object]) -> list[Object]:
    """Follow tasks to their ends, and return their status.mover. Raises the error of the one that has made others fail."""
    interval = max(POLL_SECONDS, len(tasks) / REQUESTS_PER_SECOND)
    results = await asyncio.gather(*(follow(client, task, interval) for task in tasks), return_exceptions=True)
    if errors := [each for each in results if isinstance(each, BaseException)]:
        raise min(errors, key=lambda error: isinstance(error, TaskFailed) and error.reason == "SetFailed")
    return [each for each in results if isinstance(each, dict)]


async def follow(client: Client, task: Object, interval: float = POLL_SECONDS) -> Object:
    """Show a task until it has completed, and return its status.mover. Raises BackupError, ApiError."""
    resource, metadata = BACKUP_TASKS[task["kind"]], task["metadata"]
    is_quiet = resource == resources.REPOSITORY_REQUESTS
    last_line = ""
    try:
        while not is_finished(task):
            await asyncio.sleep(interval)
            with suppress(ServiceUnavailable, ServerTimeout):
                task = await client.get(resource, metadata["name"], metadata["namespace"])
            line = "" if is_quiet else _line(task)
            if line and line != last_line:
                say(f"{CLEAR_LINE if sys.stderr.isatty() else ''}{line}")
            last_line = line
            _show_progress(task)
    except NotFound:
        raise BackupError(f"{resource.kind} {metadata['name']} was deleted") from None
    except asyncio.CancelledError:
        if not is_quiet or task["spec"].get("delete"):
            removal = f"kubectl -n {metadata['namespace']} delete {resource.plural} {metadata['name']}"
            say(f"\nthe operation continues in the cluster: `{removal}` cancels it")
        raise
    status = task["status"]
    if status["phase"] != COMPLETED:
        raise TaskFailed(status.get("reason", ""), status["message"])
    return dict(status["mover"])


def _line(task: Object) -> str:
    status = status_of(task)
    if not status or (is_finished(task) and status["phase"] != COMPLETED):
        return ""
    return ": ".join(filter(None, (f"{namespace_of(task)}/{task['spec']['claimName']}", status["phase"], status.get("message"))))


def _show_progress(task: Object) -> None:
    report = status_of(task).get("mover") or {}
    total, done = report.get("totalBytes", 0), report.get("doneBytes", 0)
    if total and sys.stderr.isatty() and not is_finished(task):
        sys.stderr.write(f"{CLEAR_LINE}{bar(Fraction(min(done, total), total))} of {amount(total)}"[: shutil.get_terminal_size().columns])
        sys.stderr.flush()
