"""The plan that a user was shown, as a BackendSwap carries it in `spec.plan`, and how the cluster has departed from it. Pure."""

import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import Self

from moorings_core.base.limits import MAX_LOSS_OBJECTS
from moorings_core.ports.losses import Loss
from moorings_core.ports.objects import Object

from .backend_swap import Spec, SwapFailed
from .choice import Choice

ADVICE = "Repeat the command to see the present plan"


@dataclass(frozen=True, slots=True)
class ShownPlan:
    """source: without passwords. losses: None if the user's rights did not suffice to find them."""

    source: Choice
    losses: Sequence[Loss] | None

    @classmethod
    def of(cls, spec: Spec) -> Self | None:
        """Return a swap's plan. One that was written by hand has none. Raises SwapFailed."""
        plan = spec.get("plan")
        if plan is None:
            return None
        try:
            losses = [Loss.from_json(loss) for loss in plan["losses"]] if "losses" in plan else None
        except (KeyError, TypeError, ValueError) as error:
            raise SwapFailed(f"spec.plan.losses is not as in the output of `--dry-run -o json`: {error!r}") from None
        return cls(Choice.from_json(plan["source"]), losses)

    def to_json(self) -> Object:
        """Return the value of `spec.plan`."""
        source = {"source": _as_json(self.source)}
        if self.losses is None:
            return source
        return {**source, "losses": [loss.to_json(MAX_LOSS_OBJECTS) for loss in self.losses]}

    def require_source(self, present: Sequence[Choice]) -> None:
        """Raise SwapFailed unless the plan started from the choice in use, which comes first, or from the stored one."""
        if _as_json(self.source) in map(_as_json, present):
            return
        shown = self.source.backend or "nothing"
        actual = present[0].backend or "nothing"
        difference = f"other parameters of {shown}" if shown == actual else f"{shown}, but the cluster has {actual} now"
        raise SwapFailed(f"the plan started from {difference}. {ADVICE}")

    def require_losses(self, present: Sequence[Loss]) -> None:
        """Raise SwapFailed for the losses that the plan did not name. It may have named more."""
        if self.losses is None:
            return
        news = [unshown for loss in present if (unshown := _unshown(loss, self.losses))]
        if news:
            raise SwapFailed("\n".join([*(f"since the plan was made, you would also lose {loss}" for loss in news), ADVICE]))


def _unshown(loss: Loss, shown: Sequence[Loss]) -> Loss | None:
    """Return the part of a loss that is new. Details, such as an address or a size, may differ."""
    similar = [other for other in shown if (other.kind, other.waiver) == (loss.kind, loss.waiver)]
    if not similar:
        return loss
    if any(other.unnamed for other in similar):
        return loss if _count([loss]) > _count(similar) else None
    known = {name.identity for other in similar for name in other.objects}
    objects = [name for name in loss.objects if name.identity not in known]
    return replace(loss, objects=objects) if objects or loss.unnamed else None


def _count(losses: Collection[Loss]) -> int:
    return sum(len(loss.objects) + loss.unnamed for loss in losses)


def _as_json(choice: Choice) -> object:
    """A choice that was read from YAML may have dates, and numbers as keys."""
    return json.loads(json.dumps(choice.to_json(), default=str))
