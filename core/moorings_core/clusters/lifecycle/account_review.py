"""Asks a cloud's account whether it allows a command's machines, before anything is billed or stopped."""

from collections import Counter
from collections.abc import Sequence

from moorings_core.base.terminal.finding_output import PROGRESS, Layout
from moorings_core.base.terminal.output import printable
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import Machine

from .cloud_machines import CloudMachines
from .errors import StepFailed, listing

LAYOUT = Layout(PROGRESS.columns, words={Verdict.SKIPPED: "not checked"})


def review_account(cloud: CloudMachines, review: Review, *, has_bucket: bool) -> None:
    """Ask about the new machines, and report the answers and what will be billed. Blocks. Raises StepFailed, MooringsError."""
    provisioner = cloud.provisioner
    new = _new_machines(cloud)
    if not new:
        return
    if billed := provisioner.billed(new):
        review.report(_bill(billed, has_bucket=has_bucket))
    _require_no_failure(review, "the account", provisioner.ask_account(new))
    if not review.dry_run and provisioner.enable_apis():
        _require_no_failure(review, "the account, with its APIs enabled", provisioner.ask_account(new))


def growth_steps(cloud: CloudMachines) -> list[PlanStep]:
    """Return the answers about the new machines as a step of a plan. Blocks. Raises MooringsError."""
    new = _new_machines(cloud)
    if not new:
        return []
    return _steps("the new machines", cloud.provisioner.ask_account(new))


def renewal_steps(cloud: CloudMachines, resized: Sequence[Machine], replaced: Sequence[Machine]) -> list[PlanStep]:
    """Return the answers about renewals as a step of a plan. Blocks. Raises MooringsError.

    They follow the pools' growth and shrinking. A replaced machine goes only once its successor runs, so the most is in use at the first
    or at the last renewal.
    """
    provisioner = cloud.provisioner
    added = _new_machines(cloud)
    surplus = cloud.plan().surplus
    machines = [*resized, *replaced]
    answers: dict[str, Finding] = {}
    for count in sorted({1, len(machines)}):
        renewed = machines[:count]
        freed = renewed[:-1] if renewed[-1] in replaced else renewed
        for answer in provisioner.ask_exchange([*added, *map(cloud.pool_of, renewed)], [*surplus, *freed]):
            if answer.is_error or answer.area not in answers:
                answers[answer.area] = answer
    return _steps("the machines' renewal", list(answers.values()))


def _new_machines(cloud: CloudMachines) -> list[PoolConfig]:
    return [launch.pool for launch in cloud.plan().launches if not launch.existing]


def _steps(subject: str, answers: Sequence[Finding]) -> list[PlanStep]:
    refusals = [f"{answer.area}: {answer.text}" for answer in answers if answer.is_error]
    notes = list(LAYOUT.lines([answer for answer in answers if answer.verdict in (Verdict.WARNING, Verdict.SKIPPED)]))
    return [PlanStep("account", f"asked about {subject}", Method.KEEP, refusals=refusals, notes=notes)] if refusals or notes else []


def _bill(resources: Sequence[str], *, has_bucket: bool) -> str:
    lines = [f"{count} x {resource}" for resource, count in Counter(resources).items()]
    if has_bucket:
        lines.append("by use: the bucket for backups of the store")
    lines.append("by use: traffic, load balancers, volumes and snapshots, including those of the check")
    return listing("what will be billed", lines)


def _require_no_failure(review: Review, heading: str, answers: Sequence[Finding]) -> None:
    if answers:
        review.report(listing(heading, map(printable, LAYOUT.lines(answers))))
    if failures := [f"{answer.area}: {answer.text}" for answer in answers if answer.is_error]:
        raise StepFailed(listing("these checks failed, so nothing was created", failures))
