"""`moorings_labs.apply_file`: `moorings apply` as functions."""

from pathlib import Path

from moorings_core.base.terminal.plan_review import Review
from moorings_core.clusters.apply.change_plan import ApplyMethod
from moorings_core.clusters.apply.execution import ON_HOSTS as ON_HOSTS
from moorings_core.clusters.apply.execution import apply
from moorings_core.clusters.apply.options import ApplyOptions
from moorings_core.clusters.apply.site import hosts
from moorings_labs.cli import lab_argument

LIVE = (ApplyMethod.OBJECT, ApplyMethod.SWAP, ApplyMethod.PORTS)
HEADINGS = (
    (LIVE, "changes live"),
    ((ApplyMethod.MEMBER,), "adds nodes, or drains and removes them"),
    ((ApplyMethod.SERVER,), "restarts the server, which takes a second"),
    ((ApplyMethod.AGENTS,), "restarts the agents one after the other; pods keep running"),
    ((ApplyMethod.NODE,), "changes when the node starts next"),
    ((ApplyMethod.NEVER,), "can't change"),
)


async def to_lab(name: str | None, text: str, source: str, options: ApplyOptions) -> None:
    """Apply a file to a running lab. Raises MooringsError."""
    await apply(lab_argument.site(name, text, source), options, Review())


async def to_hosts(kubeconfig: Path, text: str, source: str, options: ApplyOptions) -> None:
    """Apply a file to a cluster of servers and agents. Raises MooringsError."""
    await apply(hosts(kubeconfig, text, source), options, Review())
