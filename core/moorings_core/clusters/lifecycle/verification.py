"""`moorings check` as the last step of a creation, and after each step of an upgrade."""

from collections.abc import Collection, Sequence

from moorings_core.base.terminal.finding_output import PROGRESS
from moorings_core.base.terminal.progress import say
from moorings_core.client.http import HttpClient
from moorings_core.health.check import survey
from moorings_core.health.check.results import CHECKS, Settings
from moorings_core.health.check.runner import run_checks
from moorings_core.ports.errors import MooringsError

from .errors import listing
from .session import Options

SAMPLE = 6
SETTLE_SECONDS = 30.0
"""Longer than the verb's default: the agents have only just started"""
QUICK_CHECKS = ("pods", "service", "dns")


class CheckFailed(MooringsError):
    """The cluster runs, but does not pass `moorings check`."""


async def verify(
    client: HttpClient, options: Options, heading: str, checks: Collection[str] = CHECKS, node: str = "", *, absent: Collection[str] = ()
) -> None:
    """Check the cluster, or one node with a peer. heading: of the error. absent: nodes that are known to be off. Raises CheckFailed."""
    if options.is_trial:
        return
    nodes = await survey.read_nodes(client)
    if not options.check or not nodes:
        say(f"not checked{'' if nodes else ': the cluster has no nodes'}")
        return
    names = _probed(nodes, node)
    if absent:
        present = [each.name for each in nodes if each.name not in absent and (each.is_open or each.problem)]
        names = tuple(present[:SAMPLE])
    settings = Settings(options.check_image, "", frozenset(checks), names, SAMPLE, (), False, options.timeout, SETTLE_SECONDS)
    results = await run_checks(client, settings, say)
    for line in PROGRESS.lines(results):
        say(f"  {line}")
    failures = [
        f"{result.area}: {failure.hop}: {failure.observed} (likely cause: {failure.cause})"
        for result in results
        for failure in result.failures[:3]
    ]
    if failures:
        raise CheckFailed(listing(heading, failures))


def _probed(nodes: Sequence[survey.Node], name: str) -> tuple[str, ...]:
    """No names leave the sample to the check, which avoids tainted nodes."""
    if name:
        return (name, *[node.name for node in nodes if node.name != name and not node.problem][:1])
    return () if any(node.is_open for node in nodes) else tuple(node.name for node in nodes[:SAMPLE])
