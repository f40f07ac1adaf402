"""Follows a plan: checks all of it, then makes one step after the other, and says how far it has come."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from moorings_core.operations import swapping
from moorings_core.operations.admin_client import connected
from moorings_core.operations.swapping import Say
from moorings_core.ports.client import Client
from moorings_core.restarts.settings import is_within
from moorings_core.swaps.backend_swap import Options, Phase, Spec, Status
from moorings_core.swaps.choice import Section
from moorings_core.swaps.node_barrier import some
from moorings_core.swaps.requests import SwapRefused, SwapTimeout
from moorings_core.swaps.storage.drift import moves_have_begun
from moorings_core.terminal.progress import say

from .change_plan import ApplyMethod, NotChangeable, swapped_section
from .file_update import store_file
from .plan import Plan, make_plan
from .processes import Process, find_process
from .rolling_restart import RestartFailed, RestartTimeout, RollingRestart
from .site import Site, Step

ON_HOSTS = {
    ApplyMethod.SERVER: "copy this file to every server's --config, and restart the servers",
    ApplyMethod.AGENTS: "restart the agents one after the other; pods keep running",
}


@dataclass(frozen=True, slots=True)
class ApplyOptions:
    """timeout: of each step, in seconds; spec: the options of storage swaps; wait: until their volumes have moved."""

    timeout: float
    spec: Options = field(default_factory=Options)
    wait: bool = False
    dry_run: bool = False
    restart: bool = True
    """False: settings are only stored, and a later apply restarts the processes"""


async def apply(site: Site, options: ApplyOptions, show: Say) -> None:
    """Make a cluster what its site's file says. show: gets the plan and what is left to the user. Raises MooringsError."""

    async def work(client: Client) -> None:
        plan = await make_plan(client, site)
        show(str(plan))
        execution = Execution(client, site, plan, options, show)
        await execution.check()
        if not options.dry_run:
            await _run_steps(execution.steps())

    await connected(site.kubeconfig, work)


class Execution:
    """The checks and the steps of one plan."""

    def __init__(self, client: Client, site: Site, plan: Plan, options: ApplyOptions, show: Say) -> None:
        self._client = client
        self._site = site
        self._plan = plan
        self._options = options
        self._show = show
        self._restarts = RollingRestart(client, options.timeout, say)
        self._has_restarts = bool(plan.lines(ApplyMethod.SERVER, ApplyMethod.AGENTS))

    async def check(self) -> None:
        """Have the cluster check every swap and every setting. Changes nothing. Raises MooringsError."""
        if self._plan.lines(ApplyMethod.NEVER):
            raise NotChangeable("this file can't be applied to the cluster; nothing was changed")
        if self._has_restarts:
            try:
                await self._restarts.check(self._plan.text)
            except (RestartFailed, RestartTimeout) as error:
                raise type(error)(f"{error}; nothing was changed") from None
        for section in self._plan.sections:
            if self._spec(section) in self._plan.running:
                continue  # it checks itself, and a dry run would queue behind it
            try:
                status = await swapping.check(self._client, self._spec(section), say)
            except (SwapRefused, SwapTimeout) as error:
                raise type(error)(f"{section}: {error}") from None
            if notes := status.get("notes"):
                self._show("\n  ".join((f"{section}:", *notes)))

    def steps(self) -> list[Step]:
        """Return the steps in their order."""
        plan = self._plan
        swaps = {section: Step(str(section), partial(self._swap, section)) for section in plan.sections}
        steps = self._site.steps_before(plan.changes, self._options.timeout)
        steps += [step for section, step in swaps.items() if section.port != "storage"]
        if any(swapped_section(step.change.path) is None for step in plan.changes):
            steps.append(Step("the stored settings", partial(store_file, self._client, plan.text)))
        if self._has_restarts:
            steps.append(Step("restarts", self._restart_all))
        steps += [step for section, step in swaps.items() if section.port == "storage"]
        return steps + self._site.steps_after(self._client, plan.changes, self._options.timeout)

    def _spec(self, section: Section) -> Spec:
        choice = section.read(self._plan.text)
        spec = Spec(port=section.port, timeoutSeconds=self._options.timeout)
        if not choice.backend:
            return spec | {"name": section.name, "options": {"remove": True}}
        spec |= {"backend": choice.backend, "parameters": choice.parameters, "settings": choice.settings, "replace": True}
        if section.port == "storage":
            spec |= {"name": section.name, "options": self._options.spec}
        if section.port == "cloud":
            drain = self._site.drain_seconds
            spec |= {"options": {"drainSeconds": drain}, "timeoutSeconds": self._options.timeout + drain}
        return spec

    async def _swap(self, section: Section) -> str | None:
        def may_go_on_alone(status: Status) -> bool:
            is_queued = status.get("phase") == Phase.PENDING and bool(status.get("waitingFor"))
            return section.port == "storage" and not self._options.wait and (is_queued or moves_have_begun(status))

        status = await swapping.follow(self._client, self._spec(section), say, may_go_on_alone)
        if status["phase"] != Phase.COMPLETED:
            say("the volumes move while their pods run: `moorings volume moves` shows their progress")
            return "going on in the cluster"
        return None

    async def _restart_all(self) -> str | None:
        if not self._options.restart:
            return "left for a later apply"
        say("restarts:")
        unsettled = await self._restarts.take_over()
        processes = await self._restarts.check(self._plan.text)
        # Processes that report nothing are taken to lack what the others lack.
        changed = {step.change.path for step in self._plan.changes} | {path for process in processes for path in process.outdated}
        left: list[Process] = []
        for process in sorted(processes, key=lambda process: process.id != unsettled):  # one that may be broken is repaired first
            # The node may have been switched off or restarted while others had their turn.
            present = await find_process(self._client, process.id) if process.outdated else process
            if present is not None and not await self._restart(present, changed):
                left.append(present)
        for method, advice in ON_HOSTS.items():
            if titles := [process.title for process in left if process.is_server is (method is ApplyMethod.SERVER)]:
                self._show(f"left to you: {advice}: {', '.join(titles)}")
        return "partly left to you" if left else None

    async def _restart(self, process: Process, changed: set[str]) -> bool:
        """Bring a process up to date if it needs that; return False if the user has to."""
        paths = [path for path in changed if is_within(path, process.sections)]
        if process.outdated:
            await self._restarts.restart(process)
        if not paths:
            return True
        if not process.is_running:
            outlook = "repeat this command when it is back" if process.is_server else "it applies the settings when it starts"
            say(f"  {process.title}: not running; {outlook}")
            return not process.is_server
        if process.report is None:
            say(f"  {process.title}: runs an earlier release, which does not restart on request")
            return await self._site.restart_by_signal(process, self._options.timeout)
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
