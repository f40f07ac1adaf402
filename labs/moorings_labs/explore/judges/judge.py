"""What a judge implements. A trial makes all calls from one thread."""

from moorings_labs.explore.stage import Stage
from moorings_labs.explore.steps import Round


class Judge:
    """One judge of one trial."""

    promise: str
    """the one that is broken if its obstacle lasts"""

    def __init__(self, stage: Stage) -> None:
        self.stage = stage

    def begin(self, steps: Round) -> None:
        """Prepare for a round in a lab that is well."""

    def watch(self) -> None:
        """Raise Violation for what has happened since the last call. Called about twice a second, also during faults."""

    def obstacle(self, healed: float) -> str:
        """Return what has not recovered since all steps ended at a time, or "". MooringsError and OSError are obstacles too."""
        return ""

    def verify(self) -> None:
        """Judge a lab that has recovered. Raises Violation."""

    def stop(self) -> None:
        """End its threads and instruments."""
