"""Compares the entrances before and after a swap. The baseline is in the swap's status, so that another server can continue with it."""

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.limits import MAX_PROBED_ADDRESSES
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.plans import counted
from moorings_core.ports.losses import LossKind, Waiver, enumeration
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.probing import SKIP_ADVICE, recovery_seconds
from moorings_core.swaps.run import SwapRun

from .entrances import Entrance, given_up, read_entrances
from .requests import SHORTFALLS, Answer, answers_of

BASELINE = "entrances"
PORTS = ("network", "services", "gateway", "cloud", "ranges")
POLL_SECONDS = 0.5
Baseline = Mapping[str, Mapping[str, int]]
"""The answers, by subject and address"""


async def record_entrances(run: SwapRun) -> None:
    """Record which entrances answer, apart from those that the plan gives up. Raises ApiError."""
    if not _is_verified(run):
        return
    lost = given_up(run.losses)
    entrances = [entrance for entrance in await read_entrances(run.client) if lost.isdisjoint(entrance.owners)]
    if len(entrances) > MAX_PROBED_ADDRESSES:
        await run.note(f"only {MAX_PROBED_ADDRESSES} of {len(entrances)} addresses and routes are verified from outside")
    sample = sorted(entrances, key=lambda entrance: entrance.subject)[:MAX_PROBED_ADDRESSES]
    baseline: dict[str, dict[str, int]] = {}
    silent = []
    for entrance, answer in zip(sample, await answers_of(sample), strict=True):
        if answer:
            baseline.setdefault(entrance.subject, {})[entrance.address] = int(answer)
        else:
            silent.append(str(entrance))
    if silent:
        await run.note(f"not verified from outside, because the server does not reach them now: {enumeration(silent)}")
    if baseline:
        await run.remember(**{BASELINE: baseline})


async def confirm_entrances(run: SwapRun) -> None:
    """Wait until each entrance of the baseline that is still in use has given its former answer. Raises SwapFailed."""
    awaited: Baseline = run.state.get(BASELINE, {})
    if not awaited:
        return
    count = sum(map(len, awaited.values()))
    seconds = recovery_seconds(run.timeout)
    async for _ in Attempts(seconds, POLL_SECONDS):
        await run.extend(seconds)
        failures = await _failures(await read_entrances(run.client), awaited)
        if not failures:
            await run.note(f"{counted(count, 'probe')} from outside passed")
            return
        awaited = {subject: awaited[subject] for subject in failures}
        await run.waiting_for(f"answers from outside: {enumeration(list(failures.values()))}")
    absent = [key.name for key, node in run.nodes.items.items() if not is_ready(node)]
    advice = f"These nodes are not Ready, which may be the cause: {enumeration(absent)}" if absent else SKIP_ADVICE
    raise SwapFailed(f"clients outside the cluster would be cut off: {enumeration(list(failures.values()))}. {advice}")


async def _failures(entrances: Sequence[Entrance], baseline: Baseline) -> dict[str, str]:
    """Return what is wrong, by subject."""
    known = [entrance for entrance in entrances if entrance.subject in baseline]
    present = {(entrance.subject, entrance.address) for entrance in known}
    failures = {}
    for entrance in (entrance for entrance in known if entrance.keeps_address):
        for address in baseline[entrance.subject]:
            if (entrance.subject, address) not in present:
                failures[entrance.subject] = f"{entrance} has lost its address {address}"
    tried = [entrance for entrance in known if entrance.address in baseline[entrance.subject]]
    for entrance, answer in zip(tried, await answers_of(tried), strict=True):
        if answer < Answer(baseline[entrance.subject][entrance.address]):
            failures[entrance.subject] = f"{entrance} {SHORTFALLS[answer]}"
    return failures


def _is_verified(run: SwapRun) -> bool:
    if run.section.port not in PORTS or run.source == run.target or run.spec.get("dryRun") or Waiver.SKIP_PROBES in run.waivers:
        return False
    cuts_off_pods = any(loss.kind is LossKind.ROUTE and loss.waiver for loss in run.losses)
    return not cuts_off_pods
