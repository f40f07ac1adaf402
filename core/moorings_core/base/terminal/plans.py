"""The plan of a command that changes something: what changes, how, and which objects lose something. Pure."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from enum import StrEnum

from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Loss, Waiver


class PlanRefused(MooringsError):
    """A step of a plan can't be carried out, or the user has declined the plan."""


class Method(StrEnum):
    """How a step is carried out."""

    LIVE = "live"
    """Pods keep running"""
    RESTART = "restart"
    """Servers or agents restart, one at a time, while pods keep running"""
    MOVE = "move"
    """Volumes are copied, and their pods pause"""
    DRAIN = "drain"
    """Pods are evicted"""
    CREATE = "create"
    DELETE = "delete"
    KEEP = "keep"
    LATER = "later"
    """The command does not bring the change into effect"""
    REFUSED = "refused"


@dataclass(frozen=True, slots=True)
class PlanStep:
    """One change, such as the subject "network" with the change "vxlan -> routed"."""

    subject: str
    change: str
    method: Method
    scope: str = ""
    """What the method applies to, such as `3 nodes`"""
    losses: Sequence[Loss] = ()
    refusals: Sequence[str] = ()
    notes: Sequence[str] = ()
    waivers: Collection[Waiver] = ()
    """The guards that the user has switched off"""
    error: type[MooringsError] = PlanRefused
    """What a command raises if the step is refused"""

    @property
    def obstacles(self) -> list[str]:
        """Why the step can't be carried out: its refusals, and the losses that the user would have to accept by a flag."""
        return [*self.refusals, *(loss.refusal for loss in self.losses if not loss.is_allowed(self.waivers))]


@dataclass(frozen=True, slots=True)
class Plan:
    """The steps of a command, in their order. The target is like "cluster shop"; the server is its URL, if it has one."""

    target: str
    steps: Sequence[PlanStep]
    server: str = ""
    unchanged: str = "nothing changes"
    """What is printed if there are no steps"""

    @property
    def losses(self) -> list[Loss]:
        """The losses of all steps."""
        return [loss for step in self.steps for loss in step.losses]

    def require_possible(self, outcome: str = "nothing was changed") -> None:
        """Raise the error of the first refused step, with the obstacles of all."""
        if refused := [step for step in self.steps if step.obstacles]:
            lines = [f"{step.subject}: {obstacle}" for step in refused for obstacle in step.obstacles]
            raise refused[0].error("\n".join(lines) + f"; {outcome}")


def counted(number: int, noun: str) -> str:
    """Return "1 node" or "3 nodes"."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"
