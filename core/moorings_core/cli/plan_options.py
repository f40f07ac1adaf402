"""The options of the commands that have a plan: how it is shown and confirmed, and which guards are switched off."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

import click

from moorings_core.ports.losses import Waiver

from .cluster_options import Verb
from .options import DRY_RUN, TEXT_OUTPUT

YES = click.option("--yes", is_flag=True, allow_from_autoenv=False, help="do not ask for confirmation")
WAIVERS = {
    Waiver.SKIP_PROBES: "do not verify the new configuration with test traffic",
    Waiver.SKIP_HEALTH_CHECK: "do not wait until the workloads are as healthy as before",
    Waiver.ALLOW_UNOWNED_PODS: "also restart or evict pods that no controller would recreate",
    Waiver.ALLOW_PARTITION: "accept that moved and unmoved pods can't reach each other during a swap to or from an external network",
    Waiver.ALLOW_DNS_LOSS: "continue even if pods would lose DNS, or the answers for names in use",
    Waiver.ALLOW_DATA_LOSS: "continue even if the plan destroys data",
    Waiver.ALLOW_STRANDING: "continue even if the plan leaves workloads that can't run or can't be reached",
    Waiver.ALLOW_LOCAL_VOLUMES: "continue even if volumes that outlive their node move to storage that does not",
    Waiver.IGNORE_BUDGETS: "remove a node even if a PodDisruptionBudget still keeps its pods at the timeout",
}
OF_REMOVALS = (Waiver.ALLOW_DATA_LOSS, Waiver.ALLOW_STRANDING, Waiver.ALLOW_UNOWNED_PODS, Waiver.IGNORE_BUDGETS, Waiver.SKIP_HEALTH_CHECK)


def with_review(verb: Verb) -> Verb:
    """Add --dry-run, -o and --yes to a verb, which receives them as `review: Review`."""

    @functools.wraps(verb)
    def called(*words: Any, dry_run: bool = False, output: str = "text", yes: bool = False, **options: Any) -> Any:
        from moorings_core.base.terminal.plan_review import Review

        return verb(*words, review=Review(dry_run, output, may_ask=not yes), **options)

    return DRY_RUN(TEXT_OUTPUT(YES(called)))


def with_waivers(*offered: Waiver) -> Callable[[Verb], Verb]:
    """Add the flags of some waivers to a verb, which receives those that were given as `waivers: frozenset[Waiver]`."""

    def decorate(verb: Verb) -> Verb:
        @functools.wraps(verb)
        def called(*words: Any, **options: Any) -> Any:
            waivers = frozenset(waiver for waiver in offered if options.pop(waiver.name.lower(), False))
            return verb(*words, waivers=waivers, **options)

        for waiver in reversed(offered):
            click.option(waiver.flag, is_flag=True, allow_from_autoenv=False, help=WAIVERS[waiver])(called)
        return called

    return decorate
