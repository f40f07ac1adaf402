"""`moorings_labs.apply_file`: `moorings apply` as functions."""

from pathlib import Path

from moorings_core.operations.apply.execution import ON_HOSTS as ON_HOSTS
from moorings_core.operations.apply.execution import ApplyOptions, apply
from moorings_core.operations.apply.plan import HEADINGS as HEADINGS
from moorings_core.operations.apply.plan import LIVE as LIVE
from moorings_core.operations.apply.site import hosts
from moorings_labs.cli import lab_argument


async def to_lab(name: str | None, text: str, source: str, options: ApplyOptions) -> None:
    """Apply a file to a running lab. Raises MooringsError."""
    await apply(lab_argument.site(name, text, source), options, print)


async def to_hosts(kubeconfig: Path, text: str, source: str, options: ApplyOptions) -> None:
    """Apply a file to a cluster of servers and agents. Raises MooringsError."""
    await apply(hosts(kubeconfig, text, source), options, print)
