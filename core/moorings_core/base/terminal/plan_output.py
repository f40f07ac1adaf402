"""A plan as text and as JSON. Pure."""

from collections.abc import Iterable

from moorings_core.ports.objects import Object

from .output import UNLIMITED, folded, printable
from .plans import Method, Plan, PlanStep

LINE_WIDTH = 120
COLUMN_WIDTH = 48
"""A longer cell does not widen its column"""


def plan_text(plan: Plan, limit: int = UNLIMITED, *, with_obstacles: bool = True) -> str:
    """Return a row for each step, at most `limit` wide. A single short detail stands in its row, and others below it."""
    if not plan.steps:
        return plan.unchanged
    subject_width = _width(step.subject for step in plan.steps)
    change_width = _width(step.change for step in plan.steps)
    lines = [f"{plan.target}, {plan.server}" if plan.server else plan.target]
    for step in plan.steps:
        row = f"  {step.subject:<{subject_width}}  {step.change:<{change_width}}  {_how(step):<7}"
        details = _details(step, step.obstacles if with_obstacles else ())
        if len(details) == 1 and len(row) + len(details[0]) < min(LINE_WIDTH, limit - 1):
            lines.append(f"{row}  {details[0]}")
        else:
            lines += folded(printable(row.rstrip()), limit).splitlines()
            lines += [f"    {detail}" for detail in details]
    return "\n".join(map(printable, lines))


def plan_json(plan: Plan) -> Object:
    """Return the document that docs/reference/plans.md describes."""
    return {"target": plan.target, "server": plan.server, "steps": [_step_json(step) for step in plan.steps]}


def _step_json(step: PlanStep) -> Object:
    return {
        "subject": step.subject,
        "change": step.change,
        "method": _method(step).value,
        "scope": step.scope,
        "losses": [loss.to_json() for loss in step.losses],
        "refusals": step.obstacles,
        "notes": list(step.notes),
    }


def _method(step: PlanStep) -> Method:
    return Method.REFUSED if step.obstacles else step.method


def _how(step: PlanStep) -> str:
    return f"{step.method}, {step.scope}" if step.scope and not step.obstacles else _method(step)


def _details(step: PlanStep, obstacles: Iterable[str]) -> list[str]:
    losses = [f"you lose: {loss}" for loss in step.losses if loss.is_allowed(step.waivers)]
    return [line for text in (*obstacles, *losses, *step.notes) for line in text.splitlines()]


def _width(cells: Iterable[str]) -> int:
    return max((len(cell) for cell in cells if len(cell) <= COLUMN_WIDTH), default=0)
