"""What `with lab.fault(...) as fault` gives. `cluster` imports this, so everything else is imported on first use."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .records import FaultRecord


class Fault:
    """A fault of a lab. It can be read during its block and after it, while the lab exists."""

    def __init__(self, lab: str, fault_id: str) -> None:
        self._lab = lab
        self.id = fault_id

    def __repr__(self) -> str:
        return f"<fault {self.id} of lab {self._lab}>"

    @property
    def record(self) -> FaultRecord:
        """All that is known of it now. Raises LabError."""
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
    def is_active(self) -> bool:
        """Whether it has not ended yet."""
        return self.record.ended is None
