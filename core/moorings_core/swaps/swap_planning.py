"""A swap as a step of a plan."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep, counted
from moorings_core.base.terminal.progress import say
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import all_of
from moorings_core.client.resources import BACKEND_SWAPS, NODES
from moorings_core.config.diff import Change, changed_fields
from moorings_core.config.parameters import SECTIONS, default_of
from moorings_core.kubernetes.api import version_skew
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.losses import Loss, Waiver
from moorings_core.ports.simulation import REAL_NODES

from .backend_swap import TIMED_OUT, Phase, Spec, Status, section_of, target_of, waivers_of
from .choice import PATHS, RANGES, Choice, Section, config_of
from .forecast import drains_nodes, forecast
from .ranges.change import RangeChange, ranges_of
from .requests import SwapRefused, create_swap, delete_dry_run, watch_swap
from .shown_plan import ShownPlan
from .starting_point import has_queue, starting_file
from .stored_file import read_file
from .swapping import SwapProgress

NODE_PORTS = ("network", "services", "dns", RANGES)
TRIED_PORTS = ("dns", "cloud", "storage")
"""Those with losses that only a dry run finds"""


@dataclass(frozen=True, slots=True, kw_only=True)
class SwapStep(PlanStep):
    """A swap's step. spec: asks for the swap, and ties it to this step's starting point and losses."""

    spec: Spec


async def accepted_swap(client: HttpClient, spec: Spec, review: Review, lab: str | None = None, *, waits: bool = True) -> SwapStep | None:
    """Show the plan of one swap, and return its step if it is to be carried out. Raises SwapRefused, SwapTimeout, PlanRefused, ApiError.

    waits: whether the command waits for the swap.
    """
    step = await plan_next_swap(client, spec, may_wait=waits or review.asks or spec["port"] in TRIED_PORTS, is_dry_run=review.dry_run)
    target = f"lab {lab}" if lab else f"cluster {config_of(await read_file(client)).name}"
    if not review.dry_run and review.output == "text":
        review = replace(review, write=say)  # scripts read the result from the standard output
    return step if review.accepts(Plan(target, [step], client.credentials.server)) else None


async def plan_next_swap(client: Client, spec: Spec, *, may_wait: bool = True, is_dry_run: bool = False) -> SwapStep:
    """Return the step of a swap that is created next. Raises SwapTimeout, ApiError.

    A dry run finds the losses just as the swap will, but it would have to wait behind a queue.
    """
    swaps = await all_of(client, BACKEND_SWAPS)  # before the file: a swap that ends in between is then seen in one of the two
    text = starting_file(await read_file(client), swaps, spec)
    is_queued = has_queue(swaps, spec)
    step = await plan_swap(client, spec, text, checked=is_dry_run or (may_wait and not is_queued))
    if not is_queued or is_dry_run:
        return step
    notes = [*step.notes, *(f"unless earlier swaps change that: {refusal}" for refusal in step.refusals)]
    return replace(step, refusals=(), notes=notes, waivers=frozenset(Waiver))


async def plan_swap(client: Client, spec: Spec, stored_text: str, *, checked: bool) -> SwapStep:
    """Return a swap's step. checked: the cluster makes a dry run, which is deleted afterwards. Raises SwapTimeout, ApiError."""
    section = section_of(spec)
    if refusal := await version_skew.refusal(client):
        stored = section.read(stored_text)
        return replace(_outline(spec, stored_text, stored, target_of(spec, stored)), refusals=[refusal])
    status = await _dry_run(client, spec) if checked else Status()
    source = _source(section, stored_text, status)
    target = target_of(spec, source)
    step = _outline(spec, section.write(stored_text, source), await _in_use(client, section, source, target), target)
    step = replace(step, losses=[Loss.from_json(loss) for loss in status.get("losses", ())], notes=[*step.notes, *status.get("notes", ())])
    knows_losses = True
    try:
        if "losses" not in status:
            expected = await forecast(client, spec, source, target)
            step = replace(step, losses=expected.losses, refusals=expected.refusals, notes=[*step.notes, *expected.notes])
    except Forbidden as error:
        knows_losses = False
        step = replace(step, notes=[*step.notes, f"with your rights, only --dry-run shows the losses beforehand: {error}"])
    if status.get("phase") == Phase.REFUSED:
        known = step.obstacles
        refusals = [*step.refusals, *(line for line in status["message"].splitlines() if line not in known)]
        step = replace(step, refusals=refusals, error=SwapTimeout if status.get("reason") == TIMED_OUT else SwapRefused)
    shown = ShownPlan(section.split_passwords(source)[0], step.losses if knows_losses else None)
    return replace(step, scope=await _scope(client, spec), spec=spec | {"plan": shown.to_json()})


def _source(section: Section, text: str, status: Status) -> Choice:
    """A dry run knows what is in use, also after a queue, and if a cloud or a store has not followed the file."""
    stored = section.read(text)
    if "source" not in status:
        return stored
    return section.with_passwords(Choice.from_json(status["source"]), section.split_passwords(stored)[1])


async def _in_use(client: Client, section: Section, source: Choice, target: Choice) -> Choice:
    """A class that was made with kubectl has a backend, although the file has none for it."""
    if section.port != "storage" or source.backend or not target.backend:
        return source
    from .storage.origin import backend_outside_file  # it imports the volume controllers

    with suppress(Forbidden):
        return Choice(await backend_outside_file(client, section.name))
    return source


def _outline(spec: Spec, text: str, source: Choice, target: Choice) -> SwapStep:
    section = section_of(spec)
    changes = changed_fields(config_of(text), config_of(section.write(text, target)))
    if section.port == RANGES:
        return _range_outline(spec, changes, RangeChange(ranges_of(source), ranges_of(target)))
    own = [change for change in changes if change.path not in (str(section), f"{section}.backend")]
    fields = [str(_with_defaults(change, section, source, target)) for change in own]
    change = f"{source.backend or 'nothing'} -> {target.backend or 'nothing'}"
    if source.backend == target.backend:
        change = f"reconfigure {target.backend}" if fields else f"confirm {target.backend}"
    method = Method.LIVE
    if drains_nodes(section.port, source, target):
        method = Method.DRAIN
    elif section.port == "storage" and source.backend and target.backend:
        method = Method.MOVE
    return SwapStep(str(section), change, method, notes=fields, waivers=waivers_of(spec), error=SwapRefused, spec=spec)


def _range_outline(spec: Spec, changes: Sequence[Change], ranges: RangeChange) -> SwapStep:
    method = Method.DRAIN if ranges.moves_pods(()) else Method.LIVE
    notes = [str(change) for change in changes]
    return SwapStep(RANGES, "change" if changes else "confirm", method, notes=notes, waivers=waivers_of(spec), error=SwapRefused, spec=spec)


def _with_defaults(change: Change, section: Section, source: Choice, target: Choice) -> Change:
    """Return the change of a parameter with the backends' defaults where a file omits it."""
    name = change.path.removeprefix(f"{section}.parameters.")
    port = SECTIONS[".".join(PATHS[section.port])]
    old = default_of(port, source.backend, name) if change.old is None else change.old
    new = default_of(port, target.backend, name) if change.new is None else change.new
    return Change(change.path, old, new)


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
