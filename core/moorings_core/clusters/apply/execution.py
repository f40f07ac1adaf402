"""Follows a plan that was accepted: makes one step after the other, and says how far it has come."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from moorings_core.base.name_lists import some
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Plan, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client.admin_client import connected
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.rollout_health import RolloutHealth
from moorings_core.clusters.restarts.settings import OF_AGENTS, OF_SERVERS, is_within
from moorings_core.config import with_storage
from moorings_core.config.passwords import extract_passwords, insert_passwords
from moorings_core.kubernetes.api.config_passwords import write_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.swaps import stored_file, swapping
from moorings_core.swaps.backend_swap import Phase, Status
from moorings_core.swaps.choice import PATHS, Section, config_of
from moorings_core.swaps.storage.drift import moves_have_begun
from moorings_core.swaps.swap_planning import SwapStep, plan_next_swap

from .change_plan import ApplyMethod, restarts, swapped_section
from .differences import Differences
from .options import ApplyOptions
from .plan import propose
from .processes import Process, find_process
from .rolling_restart import RollingRestart
from .site import Site, Step

SIMULATION = ("lab.simulated", "lab.simulation")
ON_HOSTS = {
    ApplyMethod.SERVER: "copy this file to every server's --config, and restart the servers",
    ApplyMethod.AGENTS: "restart the agents one after the other; pods keep running",
}
PREPARED = "the machines were prepared, and nothing else was changed"
OWN = (*OF_SERVERS, *OF_AGENTS)


async def apply(site: Site, options: ApplyOptions, review: Review) -> None:
    """Make a cluster what its site's file says. Raises MooringsError."""
    is_partial = bool(site.preparation) or not site.has_api
    is_checked = not is_partial or (options.dry_run and not site.lacks_packages)
    plan, differences = await propose(site, options, checked=is_checked)
    if not replace(review, dry_run=options.dry_run).accepts(plan):
        return
    if await site.open_access():
        accepted = plan
        plan, differences = await propose(site, options, checked=False)
        _review_news(review, accepted, plan)
    await site.prepare()
    if is_partial:
        accepted = plan
        plan, differences = await propose(site, options, checked=True)
        _review_news(review, accepted, plan)
    if differences is None:
        raise MooringsError("the server has stopped again: read its log, and repeat this command")
    await connected(site.kubeconfig, lambda client: _run_steps(Execution(client, site, differences, options, review, plan).steps()))


def _review_news(review: Review, accepted: Plan, rest: Plan, outcome: str = PREPARED) -> None:
    """The user has agreed only to what could be known before the earlier steps."""
    subjects = {step.subject for step in accepted.steps}
    losses = accepted.losses

    def is_new(step: PlanStep) -> bool:
        return step.subject not in subjects or any(loss not in losses for loss in step.losses)

    if steps := [step for step in rest.steps if step.obstacles or is_new(step)]:
        replace(review, output="text", write=say).accepts(replace(rest, steps=steps), outcome)


class Execution:
    """The steps that remove some differences. accepted: the plan that the user has seen."""

    def __init__(self, client: Client, site: Site, differences: Differences, options: ApplyOptions, review: Review, accepted: Plan) -> None:
        self._client = client
        self._site = site
        self._differences = differences
        self._options = options
        self._review = review
        self._accepted = accepted
        self._restarts = RollingRestart(client, options.timeout, say)
        self._health = RolloutHealth(client, "apply", options.timeout, options.waivers, say)

    def steps(self) -> list[Step]:
        """Return the steps in their order."""
        differences = self._differences
        steps = self._site.steps_before(differences.changes, self._options.timeout)

        def add_swaps(sections: Iterable[Section]) -> None:
            for section in sections:
                steps.append(Step(str(section), partial(self._swap, section, is_first=not steps)))

        add_swaps(section for section in differences.sections if section.port != "storage")
        if any(swapped_section(step.change.path) is None for step in differences.changes):
            steps.append(Step("the stored settings", partial(store_file, self._client, differences.text)))
        if differences.needs(ApplyMethod.SERVER, ApplyMethod.AGENTS):
            steps.append(Step("restarts", self._restart_all))
        add_swaps(section for section in differences.sections if section.port == "storage")
        return steps + self._site.steps_after(self._client, differences.changes, self._options.timeout)

    async def _swap(self, section: Section, *, is_first: bool) -> str | None:
        def may_go_on_alone(status: Status) -> bool:
            is_queued = status.get("phase") == Phase.PENDING and bool(status.get("waitingFor"))
            return section.port == "storage" and not self._options.wait and (is_queued or moves_have_begun(status))

        step = self._accepted_step(section) if is_first else await self._present_step(section)
        status = await swapping.follow(self._client, step.spec, say, may_go_on_alone, step.notes)
        if status["phase"] != Phase.COMPLETED:
            say("the volumes move while their pods run: `moorings volume moves -A` shows their progress")
            return "going on in the cluster"
        return None

    def _accepted_step(self, section: Section) -> SwapStep:
        return next(step for step in self._accepted.steps if isinstance(step, SwapStep) and step.subject == str(section))

    async def _present_step(self, section: Section) -> SwapStep:
        """Earlier steps may have added nodes or replaced pods, and the cluster refuses a swap with losses that were not shown."""
        spec = self._options.swap_spec(section, self._differences.text, self._site.drain_seconds)
        step = await plan_next_swap(self._client, spec)
        _review_news(self._review, self._accepted, replace(self._accepted, steps=[step]), f"{section} was not changed")
        return step

    async def _restart_all(self) -> str | None:
        if not self._options.restart:
            return "left for a later apply"
        await self._site.await_storage("nothing was restarted", self._options.timeout)
        say("restarts:")
        unsettled = await self._restarts.take_over()
        processes = await self._restarts.check(self._differences.text)
        changed = {step.change.path for step in self._differences.changes} | {path for process in processes for path in process.outdated}
        await self._confirm_earlier_restarts(processes)
        before_stopped_apply = await self._health.stored_baseline() if restarts(self._differences.changes) else None
        if not any(is_within(path, SIMULATION) for path in changed):  # these remove nodes and fail pods on purpose
            await self._health.record()
        left: list[Process] = []
        for process in sorted(processes, key=lambda process: process.id != unsettled):  # one that may be broken is repaired first
            # The node may have been switched off or restarted while others had their turn.
            present = await find_process(self._client, process.id) if process.outdated else process
            if present is not None and not await self._restart(present, changed):
                left.append(present)
        await self._health.forget()
        if before_stopped_apply:  # a corrected file has to heal what the wrong one has harmed
            self._health.baseline = before_stopped_apply
            await self._health.confirm("the restarts of this apply and an earlier one")
        for method, advice in ON_HOSTS.items():
            if titles := [process.title for process in left if process.is_server is (method is ApplyMethod.SERVER)]:
                self._review.report(f"left to you: {advice}: {', '.join(titles)}")
        return "partly left to you" if left else None

    async def _confirm_earlier_restarts(self, processes: Sequence[Process]) -> None:
        """A repeated command must not carry the settings to the next process while the first one suffers from them."""
        waiting = [process for process in processes if process.outdated]
        if restarts(self._differences.changes) or not waiting:
            return
        shared = {name for process in waiting for name in process.troubles}
        for process in processes:
            if process.report and process.report.problems and not process.outdated:
                await self._confirm(process, shared | {name for name in process.troubles if f"{name}: " not in process.report.problems})
        await self._health.resume()
        await self._health.confirm("the restarts of an earlier apply")

    async def _confirm(self, process: Process, earlier_troubles: Collection[str]) -> None:
        if Waiver.SKIP_HEALTH_CHECK not in self._options.waivers:
            await self._restarts.confirm(process.id, earlier_troubles, self._differences.text)

    async def _restart(self, process: Process, changed: set[str]) -> bool:
        """Bring a process up to date if it needs that; return False if the user has to."""
        paths = [path for path in changed if is_within(path, process.sections)]
        if process.outdated:
            await self._restarts.restart(process)
            await self._confirm(process, process.troubles)
            await self._health.confirm(f"the restart of {process.title}")
        if not paths:
            return True
        if not process.is_running:
            outlook = "repeat this command when it is back" if process.is_server else "it applies the settings when it starts"
            say(f"  {process.title}: not running; {outlook}")
            return not process.is_server
        if kept := [path for path in paths if is_within(path, process.kept)]:
            say(f"  {process.title}: with several servers, each takes {some(kept)} from its own --config")
        return not kept


async def _run_steps(steps: Sequence[Step]) -> None:
    """A step without a title is bookkeeping, and is not listed."""
    states = dict.fromkeys((step.title for step in steps), "not applied")
    try:
        for step in steps:
            states[step.title] = "not completed"
            states[step.title] = await step.run() or "applied"
    finally:
        states.pop("", None)
        with suppress(OSError):  # after SIGHUP the terminal is gone
            for state in dict.fromkeys(states.values()):
                say(f"{state}: {', '.join(title for title in states if states[title] == state)}")


async def store_file(client: Client, text: str) -> None:
    """Store a file, but leave every port as the cluster has it at that moment. Raises ApiError."""
    shown, passwords = extract_passwords(text)
    own = {key: password for key, password in passwords.items() if is_within(key, OWN)}

    def edit(stored: str) -> str:
        # The file keeps passwords only while there are agents that read them nowhere else.
        return _with_ports_of(stored, insert_passwords(shown, own) if extract_passwords(stored)[1] else shown)

    if own:
        await write_passwords(client, own)
    await stored_file.edit_file(client, edit)
    await stored_file.remove_passwords(client, [key for key in await read_passwords(client) if is_within(key, OWN) and key not in own])


def _with_ports_of(stored: str, text: str) -> str:
    for section in (Section(port) for port in PATHS if port != "storage"):
        if section.read(text) != section.read(stored):
            text = section.write(text, section.read(stored))
    classes = config_of(stored).storage
    return text if config_of(text).storage == classes else with_storage(text, classes)
