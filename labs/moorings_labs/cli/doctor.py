"""`moorings doctor`: what this machine lacks."""

from __future__ import annotations

import sys
from pathlib import Path

import click

from moorings_core.cli.cluster_file_argument import ClusterFile
from moorings_core.cli.options import OUTPUT


@click.command("doctor")
@click.option(
    "-f", "--file", "file", type=ClusterFile(), help="also check the requirements of this cluster file; `-` for standard input, or `demo`"
)
@OUTPUT
def doctor_command(output: str, file: Path | None = None) -> None:
    """Check this machine for missing requirements, and print the commands that install them.

    The exit code is 1 if this machine can't run labs, or can't run the lab in the cluster file.

    Example: moorings doctor -f cluster.yaml
    """
    from moorings_core.base.terminal.finding_output import Layout, exit_code
    from moorings_core.base.terminal.output import show
    from moorings_core.config import read
    from moorings_core.ports.cluster import ClusterConfig
    from moorings_core.ports.findings import Verdict
    from moorings_labs.host import doctor, rootless_checks
    from moorings_labs.lifecycle import access_check, cluster_needs

    checks = rootless_checks.join_and_check()
    if file:
        checks += cluster_needs.checks(read(file), str(file))
    else:
        checks += [*doctor.all_checks(), access_check.of(ClusterConfig())]
    checks += doctor.addon_checks()
    findings = doctor.examine(checks)
    failures = [check for check, finding in zip(checks, findings, strict=True) if finding.verdict is not Verdict.OK]
    commands = {
        "required": doctor.install_commands([check for check in failures if check.needed]),
        "optional": doctor.install_commands([check for check in failures if not check.needed]),
    }
    setup = [line for check in failures for line in check.setup]
    layout = Layout(
        columns=("{area}", "{verdict}", "{costs}", "{text}"),
        keys={"name": "area", "verdict": "verdict", "costs": "costs", "problem": "text"},
        words=doctor.VERDICTS,
        heading=("NAME", "VERDICT", "COSTS", "PROBLEM"),
    )
    if output in ("table", "wide"):
        layout.show(findings)
        _print_repairs(commands, setup)
        if not exit_code(findings):
            click.echo(f"\nThis machine has all that {'this lab' if file else 'a lab'} requires.", err=True)
    else:
        rows = layout.records(findings)
        show(output, {"checks": rows, "install": commands, "setup": setup}, rows, ())
    sys.exit(exit_code(findings))


def _print_repairs(commands: dict[str, list[str]], setup: list[str]) -> None:
    for kind, lines in commands.items():
        if lines:
            click.echo("\n  ".join([f"\nTo install what is {kind}:", *lines]), err=True)
    if setup:
        click.echo("\n  ".join(["\nFor labs without root, an administrator runs once:", *setup]), err=True)
