"""Operations: what Compute Engine does after it has answered.

An operation whose end nobody has seen may still take effect, and undo what was done since. So those that an earlier try has left, and
those of other processes, are waited for before the next call for the same disk or machine.
"""

import random
import time
from collections.abc import Collection, Mapping, Sequence
from threading import Lock
from typing import Any, NamedTuple
from uuid import uuid4

from moorings_cloud.disks.batch import ScopedBatch
from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_core.ports.disks import DiskNotFound

from .api import Api
from .api_errors import QueueFull, operation_error
from .disk_paths import Path, Place, parse
from .disk_reads import list_named
from .paths import Json

MOST_PENDING = 32
"""Operations that a machine can have pending"""
Scope = tuple[str, Place]
"""A project, and a place in it"""


class Operation(NamedTuple):
    """An operation and where it is listed."""

    place: Place
    name: str
    project: str


class Operations:
    """patience: seconds for an operation; interval: seconds between two looks at all that are waited for."""

    def __init__(self, api: Api, interval: float, patience: float) -> None:
        self._api, self._patience = api, patience
        self._found = ScopedBatch(self._read, lambda operation: operation.project, interval=interval)
        self._unfinished = ScopedBatch(self._read_unfinished, lambda scope: scope, interval=interval)
        self._lock, self._locks = Lock(), KeyedLocks()
        self._running: dict[Operation, Path] = {}
        self._left: dict[Path, set[Operation]] = {}

    def run(self, target: Path, method: str, machine: Path | None = None, **fields: Any) -> None:
        """Change a disk or snapshot, or the disks of a machine, and wait until the operation has ended. Raises its error.

        target: its next call waits for this operation, should it take too long now.
        """
        operation = self._start(machine, method, fields) if machine else self._begin(target, method, fields)
        try:
            ended = until(lambda: self.ended(operation), self._patience, f"operation {operation.name} has ended")
        except BaseException:
            with self._lock:
                self._left.setdefault(target, set()).add(operation)
            raise
        self._forget(operation)
        if error := operation_error(ended):
            raise error

    def begin(self, path: Path, method: str, **fields: Any) -> Operation:
        """Begin to change a resource and return the operation, which the caller looks after."""
        if method == "update":
            return Operation(path.place, self._api.begin_update(str(path), fields, str(uuid4()))["name"], path.project)
        field = "resource" if method == "set_labels" else path.collection.removesuffix("s")
        target = {} if method == "insert" else {field: path.name}
        begun = self._api.begin(path.service, method, str(uuid4()), project=path.project, **path.place.fields(), **target, **fields)
        return Operation(path.place, begun["name"], path.project)

    def _begin(self, path: Path, method: str, fields: Mapping[str, Any]) -> Operation:
        operation = self.begin(path, method, **fields)
        with self._lock:
            self._running[operation] = path
        return operation

    def ended(self, operation: Operation) -> Json | None:
        """Return an operation once it has ended."""
        found = self._found.get(operation)
        return found if found and found["status"] == "DONE" else None

    def settle(self, *targets: Path) -> None:
        """Wait for what earlier tries and other processes have begun with these disks and machines. Raises TookTooLong."""
        scopes = {(target.project, target.place) for target in targets}
        unfinished = [each for some in self._unfinished.get_many(scopes).values() for each in some]
        with self._lock:
            left = {operation for target in targets for operation in self._left.get(target, ())}
            left |= {operation for operation, target in unfinished if target in targets and operation not in self._running}
        if left:
            names = ", ".join(sorted(each.name for each in left))
            until(lambda: self._all_ended(left), self._patience, f"operations of an earlier call have ended: {names}")
            self._forget(*left)

    def _start(self, machine: Path, method: str, fields: Mapping[str, Any]) -> Operation:
        """Make the calls of a machine one after the other, while it has room for one more."""
        with self._locks.hold(str(machine), -1):
            end = time.monotonic() + self._patience
            while True:
                self._make_room(machine, end)
                try:
                    return self._begin(machine, method, fields)
                except QueueFull:
                    if time.monotonic() > end:
                        raise
                time.sleep(random.uniform(0.5, 1))

    def _make_room(self, machine: Path, end: float) -> None:
        while len(pending := self._pending(machine)) >= MOST_PENDING:
            if time.monotonic() > end:
                raise QueueFull(f"{machine} has {len(pending)} operations pending")
            found = self._found.get_many(pending)
            self._forget(*(each for each in pending if _is_over(found.get(each))))

    def _pending(self, machine: Path) -> Sequence[Operation]:
        with self._lock:
            return [operation for operation, at in self._running.items() if at == machine]

    def _all_ended(self, operations: Collection[Operation]) -> bool | None:
        found = self._found.get_many(operations)
        return all(_is_over(found.get(each)) for each in operations) or None

    def _forget(self, *operations: Operation) -> None:
        with self._lock:
            for each in operations:
                self._running.pop(each, None)
            for target in [target for target, left in self._left.items() if not left.isdisjoint(operations)]:
                self._left[target].difference_update(operations)
                if not self._left[target]:
                    del self._left[target]

    def _read_unfinished(self, scopes: Sequence[Scope]) -> Mapping[Scope, Sequence[tuple[Operation, Path | None]]]:
        return {
            (project, place): [
                (Operation(place, each["name"], project), _target(each.get("targetLink") or ""))
                for each in self._api.list_all(f"{place.kind}_operations", project=project, **place.fields(), filter='status != "DONE"')
                if each.get("operationType") != "createSnapshot"  # takes hours, and changes nothing
            ]
            for project, place in scopes
        }

    def _read(self, operations: Sequence[Operation]) -> Mapping[Operation, Json]:
        places: dict[Scope, list[str]] = {}
        for each in operations:
            places.setdefault((each.project, each.place), []).append(each.name)
        return {
            Operation(place, each["name"], project): each
            for (project, place), names in places.items()
            for each in list_named(self._api, f"{place.kind}_operations", place, names, project)
        }


def _is_over(operation: Json | None) -> bool:
    """Return whether an operation of some time ago is over: those that aren't listed any more are."""
    return operation is None or operation["status"] == "DONE"


def _target(link: str) -> Path | None:
    for collection in ("disks", "instances", "snapshots"):
        try:
            return parse(link, collection)
        except DiskNotFound:
            continue
    return None
