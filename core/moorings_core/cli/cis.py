"""`moorings cis`: checks the security of a running cluster, in the manner of kube-bench."""

from __future__ import annotations

import sys
from functools import partial
from pathlib import Path

import click

from moorings_core.base.terminal.finding_output import Layout, exit_code
from moorings_core.health.cis.rows import check_all
from moorings_core.ports.findings import Verdict

from .cluster_options import ChosenCluster, with_cluster
from .host_options import DATA, lab_data
from .options import TEXT_OUTPUT

LAYOUT = Layout(
    columns=("{verdict} {number:2} {area}", "{text}"),
    keys={"number": "number", "name": "area", "result": "verdict", "text": "text"},
    words={Verdict.OK: "PASS", Verdict.FAILED: "FAIL", Verdict.SKIPPED: "SKIP"},
)


@click.command()
@with_cluster
@DATA
@TEXT_OUTPUT
def command(cluster: ChosenCluster, data: Path, output: str) -> None:
    """Check the security of a running cluster without changing it. The exit code is 1 if a check fails.

    Example: moorings cis
    """
    findings = cluster.run(partial(check_all, lab_data(cluster) or data))
    LAYOUT.show(findings, output)
    sys.exit(exit_code(findings))
