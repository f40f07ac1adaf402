"""What `lab.fault(...)` returns. `cluster` imports this, so everything else is imported on first use."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Self

from moorings_labs.machine_side import methods_run_on_machine

if TYPE_CHECKING:
    from .records import FaultRecord


class IneffectiveFault(UserWarning):
    """A fault has missed the application's traffic, so its test may have passed by accident."""


@methods_run_on_machine()
class Fault:
    """A fault that `Cluster.fault` has injected. It heals at the end of a `with` block, and stays readable while the lab exists.

    Args:
        lab: The lab's name.
        fault_id: The ID under which the lab records the fault, or "" for a dry run.
        end: A function that heals the fault, and returns a warning or "".
    """

    def __init__(self, lab: str, fault_id: str, end: Callable[[], str] | None = None) -> None:
        self._lab = lab
        self.id = fault_id
        """The fault's ID, or "" for a dry run."""
        self._end = end if fault_id else None  # a dry run has no ID
        self.has_block = False
        """Whether a `with` block is responsible for healing the fault."""
        self._is_healed = False
        if self._end and _scopes:
            _scopes[-1].faults.append(self)

    def __enter__(self) -> Self:
        if self._is_healed:
            raise RuntimeError(f"fault {self.id} is healed, so this block would run without it: call `lab.fault` again")
        self.has_block = True
        return self

    def __exit__(self, failure: object, *details: object) -> None:
        self._heal(warns=failure is None)  # as an error, the warning would hide the failure

    def heal(self) -> None:
        """End the fault, and wait until whatever it stopped is back. A second call does nothing.

        Raises:
            CommandFailed: The fault can't be healed.

        Warns:
            IneffectiveFault: The fault missed the application's traffic.
        """
        self._heal(warns=True)

    def _heal(self, *, warns: bool) -> None:
        doubt = self._end() if self._end else ""
        self._end = None
        self._is_healed = True
        if doubt and warns:
            warnings.warn(doubt, IneffectiveFault, stacklevel=4)

    def __repr__(self) -> str:
        return f"<fault {self.id} of lab {self._lab}>"

    @property
    def record(self) -> FaultRecord:
        """The lab's current record of the fault.

        Raises:
            LabError: The lab is gone, or no longer keeps the record.
        """
        from moorings_labs.lab import LabError, find_lab
        from moorings_labs.lifecycle.locks import faults_locked

        from . import injection, records

        lab = find_lab(self._lab)
        with faults_locked(self._lab):
            record = records.find(lab, self.id)
            if record is None:
                raise LabError(f"lab {self._lab} has no fault {self.id}: it keeps the last {records.MAX_ENDED}")
            return injection.current(lab, record)

    @property
    def hits(self) -> int:
        """How many packets, links, processes or the like it has hit; `record.unit` says which."""
        return self.record.hits

    @property
    def application_hits(self) -> int:
        """The packets among its hits that are not probes, heartbeats or other traffic of the cluster itself."""
        record = self.record
        return min(record.application_hits, record.hits)

    @property
    def is_active(self) -> bool:
        """Whether it has not ended yet."""
        return self.record.ended is None


class Scope:
    """The faults of a test or fixture."""

    def __init__(self) -> None:
        self.faults: list[Fault] = []

    @contextmanager
    def collecting(self) -> Iterator[None]:
        """Adopt the faults that any thread injects during a block. The innermost scope gets them."""
        _scopes.append(self)
        try:
            yield
        finally:
            _scopes.remove(self)

    def heal(self) -> None:
        """Heal those without a `with` block, the newest first. Raises CommandFailed after it has tried all."""
        with ExitStack() as stack:
            for fault in self.faults:
                if not fault.has_block:
                    stack.callback(fault.heal)


_scopes: list[Scope] = []
