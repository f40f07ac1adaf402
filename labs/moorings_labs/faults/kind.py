"""What a kind of fault implements. `kinds` has the table, and `injection` makes the calls, with the faults' lock held.

`others` are the lab's other active faults, of all kinds, oldest first. Faults nest because `apply` and `heal` take them into account.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence

from moorings_labs.lab import Lab

from .records import FaultRecord, TargetType

APPLICATION = "application "
"""The prefix of counters that are added to `application_hits` instead of `hits`"""


class Kind(ABC):
    """A kind of fault. It keeps no state: each call may come from another process."""

    unit: str
    """what its hits are, in the plural"""
    targets: tuple[TargetType, ...] = ("node", "rack")
    is_network = False
    """whether it acts on links. Then it outlasts the power of a rack's nodes, and `maintain` gets the pods that match now"""
    follows_pods = False
    """whether `maintain` gets them although it is no fault of the network"""
    needs_power = True
    """whether its nodes have to run; it ends with their power"""

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Check a fault and return it with the `notes` that healing needs. Changes nothing. Raises FaultError."""
        return fault

    @abstractmethod
    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int | None:
        """Return once the fault is in effect, with the number of things that it hit at once, if any. After an error `heal` is called."""

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return growing counters by any names, without those that can't be read. Their growth is added to the hits.

        They are read before `apply`, every second, and before `heal`. One that is new or has shrunk counts from 0.
        """
        return {}

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Extend the fault to what has appeared since `apply`, and return it, perhaps with new `notes`. Called every second."""
        return fault

    def is_over(self, lab: Lab, fault: FaultRecord) -> bool:
        """Whether the fault has ended by itself, as with the program that it hit. `heal` is still called."""
        return False

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Leave only the effects of `others`. It may be repeated, follow half an `apply`, and find its nodes off or started again."""
        return

    def wait_until_healed(self, lab: Lab, fault: FaultRecord, timeout: float) -> None:
        """Wait for what `heal` has started. Called without the lock. Raises LabTimeout."""
        return
