"""A swap as a step of a plan."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep, counted
from moorings_core.base.terminal.progress import say
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import all_of
from moorings_core.client.resources import BACKEND_SWAPS, NODES
from moorings_core.config.diff import changed_fields
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.losses import Loss, Waiver
from moorings_core.ports.simulation import REAL_NODES

from .backend_swap import TIMED_OUT, Phase, Spec, Status, phase_of, section_of, target_of, waivers_of
from .choice import Choice, config_of
from .forecast import drains_nodes, forecast
from .requests import SwapRefused, create_swap, delete_dry_run, watch_swap
from .stored_file import read_file
from .swapping import SwapProgress

NODE_PORTS = ("network", "services", "dns")


async def accepts_swap(client: HttpClient, spec: Spec, review: Review, lab: str | None = None) -> bool:
    """Show the plan of one swap, and return whether to carry it out. Raises SwapRefused, SwapTimeout, PlanRefused, ApiError."""
    text = await read_file(client)
    # The swap makes the same checks itself. They are worth their time twice only before a question, and never behind a queue.
    checked = review.dry_run or (review.asks and not await _has_queue(client, spec))
    step = await plan_swap(client, spec, text, checked=checked)
    plan = Plan(f"lab {lab}" if lab else f"cluster {config_of(text).name}", [step], client.credentials.server)
    if not review.dry_run and review.output == "text":
        review = replace(review, write=say)  # scripts read the result from the standard output
    if step.obstacles and not checked and await _has_queue(client, spec):
        notes = [*step.notes, *(f"unless earlier swaps change that: {refusal}" for refusal in step.refusals)]
        plan = replace(plan, steps=[replace(step, refusals=(), notes=notes, waivers=frozenset(Waiver))])
    return review.accepts(plan)


async def plan_swap(client: Client, spec: Spec, stored_text: str, *, checked: bool) -> PlanStep:
    """Return a swap's step. checked: the cluster makes a dry run, which is deleted afterwards. Raises SwapTimeout, ApiError."""
    source = section_of(spec).read(stored_text)
    target = target_of(spec, source)
    step = _outline(spec, stored_text, source, target)
    status = await _dry_run(client, spec) if checked else Status()
    step = replace(step, losses=[Loss.from_json(loss) for loss in status.get("losses", ())], notes=[*step.notes, *status.get("notes", ())])
    try:
        if "losses" not in status:  # also a server of an earlier release has none
            expected = await forecast(client, spec, source, target)
            step = replace(step, losses=expected.losses, refusals=expected.refusals, notes=[*step.notes, *expected.notes])
    except Forbidden as error:
        step = replace(step, notes=[*step.notes, f"with your rights, only --dry-run shows the losses beforehand: {error}"])
    if status.get("phase") == Phase.REFUSED:
        known = step.obstacles
        refusals = [*step.refusals, *(line for line in status["message"].splitlines() if line not in known)]
        step = replace(step, refusals=refusals, error=SwapTimeout if status.get("reason") == TIMED_OUT else SwapRefused)
    return replace(step, scope=await _scope(client, spec))


def _outline(spec: Spec, text: str, source: Choice, target: Choice) -> PlanStep:
    section = section_of(spec)
    changes = changed_fields(config_of(text), config_of(section.write(text, target)))
    fields = [str(change) for change in changes if change.path not in (str(section), f"{section}.backend")]
    change = f"{source.backend or 'nothing'} -> {target.backend or 'nothing'}"
    if source.backend == target.backend:
        change = f"reconfigure {target.backend}" if fields else f"confirm {target.backend}"
    method = Method.LIVE
    if drains_nodes(section.port, source, target):
        method = Method.DRAIN
    elif section.port == "storage" and source.backend and target.backend:
        method = Method.MOVE
    return PlanStep(str(section), change, method, notes=fields, waivers=waivers_of(spec), error=SwapRefused)


async def _scope(client: Client, spec: Spec) -> str:
    with suppress(Forbidden):
        if spec["port"] in NODE_PORTS:
            return counted(len(await all_of(client, NODES, labels=REAL_NODES)), "node")
    return ""


async def _dry_run(client: Client, spec: Spec) -> Status:
    last = Status()
    progress = SwapProgress(spec, say)

    def follow(status: Status) -> None:
        last.update(status)
        if status.get("phase") == Phase.PENDING:
            progress(status)

    swap = await create_swap(client, spec | {"dryRun": True})
    try:
        return await watch_swap(client, swap, follow)
    except (SwapRefused, SwapTimeout):
        if last.get("phase") != Phase.REFUSED:
            raise
        return last
    finally:
        await delete_dry_run(client, swap)


async def _has_queue(client: Client, spec: Spec) -> bool:
    ports = {swap["spec"]["port"] for swap in await all_of(client, BACKEND_SWAPS) if not phase_of(swap).is_final}
    return "storage" in ports if spec["port"] == "storage" else bool(ports - {"storage"})
