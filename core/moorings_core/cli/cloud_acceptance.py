"""`moorings cloud acceptance`. The cloud package adds it to its verbs."""

from __future__ import annotations

import os
import sys
from contextlib import redirect_stdout
from datetime import UTC, datetime
from pathlib import Path

import click

from moorings_core.base.terminal.finding_output import Layout, exit_code
from moorings_core.base.terminal.plan_review import ask, is_at_terminal
from moorings_core.base.terminal.signals import Interruptions, UnfailingOutput, ended_by_signals
from moorings_core.clusters.acceptance import OPTIONAL_STEPS

from .cluster_lifecycle import BUNDLES, CHECK_IMAGE, FILE, NEW_FILE
from .option_types import WholeSeconds
from .options import DRY_RUN, TEXT_OUTPUT
from .plan_options import YES

LAYOUT = Layout(
    columns=("{area}", "{verdict}", "{text}"),
    keys={"name": "area", "result": "verdict", "detail": "text", "failures": "failures", "advice": "advice"},
    heading=("STEP", "RESULT", "DETAIL"),
)
INTERRUPTED = 130


@click.command()
@FILE
@DRY_RUN
@TEXT_OUTPUT
@YES
@click.option("--skip", multiple=True, type=click.Choice(OPTIONAL_STEPS), help="leave out this step; repeatable")
@click.option("--out", type=NEW_FILE, help="the transcript to create; default: moorings-acceptance-TIME.json")
@click.option("--delete-only", is_flag=True, allow_from_autoenv=False, help="only delete what a killed run has left")
@BUNDLES
@CHECK_IMAGE
@click.option(
    "--timeout",
    type=WholeSeconds(1, 3600),
    default=900,
    show_default=True,
    help="seconds to wait for each machine, pod, disk or load balancer",
)
def acceptance(
    file: Path,
    dry_run: bool,
    output: str,
    yes: bool,
    skip: tuple[str, ...],
    out: Path | None,
    delete_only: bool,
    bundles: tuple[Path, ...],
    check_image: str,
    timeout: int,
) -> None:
    """Test moorings in your account on GCE or AWS, with a billed trial cluster of two machines that is always deleted.

    The file's own cluster is not touched. The transcript of the calls to the cloud has no names, addresses or keys.

    Example: moorings cloud acceptance -f aws.yaml
    """
    from moorings_core.clusters.acceptance.run import Request, run
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
    from moorings_core.clusters.lifecycle.session import Options

    def confirm(question: str) -> None:
        if not yes:
            _ask_for_consent(question)

    path = out or Path(f"moorings-acceptance-{datetime.now(UTC):%Y%m%d-%H%M%S}.json")
    request = Request(Options(timeout, dry_run, bundles, check_image=check_image), frozenset(skip), path, delete_only, confirm, output)
    if not (dry_run or delete_only):
        _require_creatable(request.transcript)
        _require_creatable(request.report)
    interruptions = Interruptions()
    with ended_by_signals():
        findings = run(ClusterFile.load(file), request, interruptions)
    if findings:
        with redirect_stdout(UnfailingOutput(sys.stdout.fileno())):  # Ctrl-C also ends `tee`
            LAYOUT.show(findings, output)
        is_deleted = not findings[-1].is_error
        raise SystemExit(INTERRUPTED if interruptions.has_any() and is_deleted else exit_code(findings))


def _require_creatable(path: Path) -> None:
    if os.path.lexists(path):
        raise click.UsageError(f"{path} exists: remove it, or choose another file with --out")
    if not (path.parent.is_dir() and os.access(path.parent, os.W_OK)):
        raise click.UsageError(f"{path.parent.absolute()} is not a writable directory: choose another file with --out")


def _ask_for_consent(question: str) -> None:
    if not is_at_terminal():
        raise click.UsageError("nothing was created: confirmation needs a terminal, so pass --yes")
    if ask(f"{question} [y/N]").lower() not in ("y", "yes"):
        raise click.UsageError("nothing was created")
