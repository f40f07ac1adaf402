"""The plan of `moorings apply` and `moorings diff`, for labs, hosts and clouds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client.admin_client import connected
from moorings_core.client.http import HttpClient
from moorings_core.config.parameters import is_routed_outside
from moorings_core.kubernetes.api import version_skew
from moorings_core.ports.losses import LossKind, Waiver
from moorings_core.swaps import swap_planning
from moorings_core.swaps.choice import RANGES, Section
from moorings_core.swaps.ranges.refusals import of_new_nodes
from moorings_core.swaps.starting_point import equal_swap, starting_file
from moorings_core.swaps.storage.future_claims import is_about_default
from moorings_core.swaps.storage.namespace_checks import MISSING_SECRET

from .change_plan import ApplyMethod, NotChangeable, PlannedChange, swapped_section
from .differences import Differences, find_differences, new_default_class
from .options import ApplyOptions
from .rolling_restart import RestartFailed, RestartTimeout, RollingRestart
from .setting_losses import eviction_losses, relabelling_placement, restart_losses, setting_losses, setting_refusals
from .site import Site

UNCHANGED = "the cluster already matches the file"
METHODS = {
    ApplyMethod.SERVER: Method.RESTART,
    ApplyMethod.AGENTS: Method.RESTART,
    ApplyMethod.NODE: Method.LATER,
    ApplyMethod.NEVER: Method.REFUSED,
}
SCOPES = {ApplyMethod.SERVER: "servers", ApplyMethod.AGENTS: "agents"}
NO_SERVER = PlanStep("other sections", "compared once the server runs", Method.LATER)


class Proposal(NamedTuple):
    """A plan, and the differences that it stands for. These are unknown while no server runs."""

    plan: Plan
    differences: Differences | None


async def propose(site: Site, options: ApplyOptions, *, checked: bool) -> Proposal:
    """Compare a site's file with its cluster. Raises MooringsError.

    checked: the servers and nodes also try the new backends and settings, which takes the rights for a change. Otherwise it only reads.
    """
    if not site.has_api:
        return Proposal(Plan(site.title, [*site.preparation, NO_SERVER]), None)

    async def work(client: HttpClient) -> Proposal:
        await version_skew.require_supported(client)
        differences = await find_differences(client, site)
        planner = _Planner(client, site, differences, options, checked=checked and not differences.needs(ApplyMethod.NEVER))
        return Proposal(Plan(site.title, await planner.steps(), client.credentials.server, UNCHANGED), differences)

    return await connected(site.kubeconfig, work)


def field_step(planned: PlannedChange) -> PlanStep:
    """Return the step for one field, without what only the cluster can tell. Pure."""
    change = planned.change
    step = PlanStep(change.path, change.values, METHODS.get(planned.method, Method.LIVE), SCOPES.get(planned.method, ""))
    if planned.method is ApplyMethod.NEVER:
        return replace(step, refusals=[planned.advice], error=NotChangeable)
    return replace(step, notes=[planned.advice]) if planned.advice else step


class _Planner:
    def __init__(self, client: HttpClient, site: Site, differences: Differences, options: ApplyOptions, *, checked: bool) -> None:
        self._client = client
        self._site = site
        self._differences = differences
        self._options = options
        self._checked = checked

    async def steps(self) -> list[PlanStep]:
        sections = self._differences.sections
        return [
            *self._site.preparation,
            *await self._site.plan_machines(self._client, self._differences.stored, self._differences.changes, self._options.waivers),
            *[await self._swap(section) for section in sections if section.port != "storage"],
            *await self._with_restarts(await self._settings()),
            *[await self._swap(section) for section in sections if section.port == "storage"],
        ]

    async def _swap(self, section: Section) -> PlanStep:
        differences = self._differences
        options = self._options
        # The network is swapped before a cloud goes, but all checks see the cluster as it is now.
        needs_no_routes = differences.precedes(Section("network"), section) and not is_routed_outside(differences.wanted.network)
        spares_routes = section.port == "cloud" and needs_no_routes
        spares_default = section.port == "storage" and any(
            name != section.name for name in new_default_class(differences.stored, differences.wanted)
        )
        if spares_routes or spares_default:
            options = replace(options, waivers=options.waivers | {Waiver.ALLOW_STRANDING})
        spec = options.swap_spec(section, differences.text, self._site.drain_seconds)
        is_running = equal_swap(differences.swaps, spec) is not None  # it has checked itself, and a dry run would queue behind it
        text = starting_file(differences.stored_text, differences.swaps, spec)
        step = await swap_planning.plan_swap(self._client, spec, text, checked=self._checked and not is_running)
        if section.port == RANGES:
            step = replace(step, refusals=[*step.refusals, *of_new_nodes(differences.stored, differences.wanted)])
        if spares_routes:
            step = replace(step, losses=[loss for loss in step.losses if loss.kind is not LossKind.ROUTE])
        if spares_default:
            step = replace(step, losses=[loss for loss in step.losses if not is_about_default(loss)], waivers=self._options.waivers)
        if self._site.creates_secrets:
            step = replace(step, notes=[note for note in step.notes if MISSING_SECRET not in note])
        return replace(step, notes=[*(drift.text for drift in differences.drifts if drift.section == section), *step.notes])

    async def _settings(self) -> list[PlanStep]:
        differences = self._differences
        placement = await relabelling_placement(self._client, differences)
        steps = []
        for planned in differences.changes:
            if planned.method is not ApplyMethod.MEMBER and swapped_section(planned.change.path) is None:
                losses = await setting_losses(self._client, planned.change, differences.stored, differences.wanted, placement)
                step = field_step(planned)
                refusals = [*step.refusals, *await setting_refusals(self._client, planned.change, differences.wanted)]
                steps.append(replace(step, losses=losses, refusals=refusals, waivers=self._options.waivers))
        drifts = [drift for drift in differences.drifts if drift.section is None]
        return [*steps, *(PlanStep(drift.subject, drift.text, Method.RESTART, SCOPES[drift.method]) for drift in drifts)]

    async def _with_restarts(self, steps: Sequence[PlanStep]) -> list[PlanStep]:
        """Add what concerns the restarts as a whole."""
        if all(step.method is not Method.RESTART for step in steps):
            return list(steps)
        whole = PlanStep("restarts", "with the new settings", Method.RESTART, waivers=self._options.waivers)
        if not self._options.restart:
            steps = [replace(step, method=Method.LATER) if step.method is Method.RESTART else step for step in steps]
        elif self._differences.restarts_servers:
            whole = replace(whole, losses=restart_losses(self._differences.wanted))
        if self._checked:
            try:
                processes = await RollingRestart(self._client, self._options.timeout, say).check(self._differences.text)
                if self._options.restart:
                    whole = replace(whole, losses=[*whole.losses, *eviction_losses(processes)])
            except (RestartFailed, RestartTimeout) as error:
                whole = replace(whole, refusals=[str(error)], error=type(error))
        return [*steps, whole] if whole.losses or whole.refusals else list(steps)
