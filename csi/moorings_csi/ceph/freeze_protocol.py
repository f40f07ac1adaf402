"""How the controller has nodes freeze their images: an order and a reply, in two annotations of each node's CSINode.

    FLUSH    write dirty data out, so that the freeze is short
    FREEZE   hold the writers, for at most `seconds`
    THAW     release them; this succeeds only if they were held until now

A node thaws by its own clock, so a controller that dies or is cut off can't leave it frozen.
"""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import ClassVar, Literal, Self

from moorings_core.ports.objects import Object, annotation_of

Step = Literal["flush", "freeze", "thaw"]
FLUSH: Step = "flush"
FREEZE: Step = "freeze"
THAW: Step = "thaw"
MAX_SECONDS = 10.0


@dataclass(frozen=True)
class Message:
    """One step of one attempt to freeze."""

    prefix: ClassVar[str]
    attempt: str
    step: Step

    @classmethod
    def read(cls, csi_node: Object | None, driver: str) -> Self | None:
        """Return the message on a CSINode, if it has a valid one."""
        if csi_node is None:
            return None
        try:
            return cls(**json.loads(annotation_of(csi_node, f"{cls.prefix}/{driver}")))
        except (ValueError, TypeError):
            return None

    def as_patch(self, driver: str) -> Object:
        """Return the patch that puts it on a CSINode."""
        return {"metadata": {"annotations": {f"{self.prefix}/{driver}": json.dumps(asdict(self))}}}


@dataclass(frozen=True)
class Order(Message):
    """What the controller asks of a node."""

    prefix = "freeze-order.storage.moorings.dev"
    images: Sequence[str]
    seconds: float


@dataclass(frozen=True)
class Reply(Message):
    """A node has done a step, unless there is an error."""

    prefix = "freeze-reply.storage.moorings.dev"
    error: str = ""

    def answers(self, order: Order) -> bool:
        """Whether it is the reply to an order."""
        return (self.attempt, self.step) == (order.attempt, order.step)
