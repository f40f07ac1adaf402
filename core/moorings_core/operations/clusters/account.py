"""Asks a cloud's account about the machines that `cluster create` is about to add, before anything is billed."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.provisioning import AsksAccount, EnablesApis
from moorings_core.terminal.finding_output import PROGRESS, Layout
from moorings_core.terminal.output import printable
from moorings_core.terminal.plan_review import Review

from .cloud_machines import CloudMachines
from .errors import StepFailed, listing

LAYOUT = Layout(PROGRESS.columns, words={Verdict.SKIPPED: "not checked"})


def review_account(cloud: CloudMachines, review: Review, *, has_bucket: bool) -> None:
    """Report what will be billed, and the account's answers. Blocks. Raises StepFailed with all failures, MooringsError."""
    provisioner = cloud.provisioner
    if not isinstance(provisioner, AsksAccount):
        return
    new = [launch.pool for launch in cloud.plan().launches if not launch.existing]
    if not new:
        return
    review.report(_bill(provisioner.billed(new), has_bucket=has_bucket))
    _require_no_failure(review, "the account", provisioner.ask_account(new))
    if not review.dry_run and isinstance(provisioner, EnablesApis) and provisioner.enable_apis():
        _require_no_failure(review, "the account, with its APIs enabled", provisioner.ask_account(new))


def _bill(resources: Sequence[str], *, has_bucket: bool) -> str:
    lines = [f"{count} x {resource}" for resource, count in Counter(resources).items()]
    if has_bucket:
        lines.append("by use: the bucket for backups of the store")
    lines.append("by use: traffic, load balancers, volumes and snapshots, including those of the check")
    return listing("what will be billed", lines)


def _require_no_failure(review: Review, heading: str, answers: Sequence[Finding]) -> None:
    review.report(listing(heading, map(printable, LAYOUT.lines(answers))))
    if failures := [f"{answer.area}: {answer.text}" for answer in answers if answer.is_error]:
        raise StepFailed(listing("these checks failed, so nothing was created", failures))
