"""`moorings cluster upgrade`: servers, then nodes, one at a time, with a check after each.

A host's link `current` moves only once its check has passed. So a host whose units differ from that link is one at which an upgrade
stopped, and the next run begins there, with whichever release it is given.
"""

import shlex
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep, counted
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.client.http import HttpClient
from moorings_core.client.rollout_health import RolloutHealth
from moorings_core.config import installation

from .ceph.redundancy import await_redundancy
from .cloud_access import CloudAccess
from .cluster_text import ClusterFile
from .errors import NotCreated, Refused, StepFailed, listing
from .host_setup import install_packages
from .hosts import Host, by_name, program, require_supported, servers_of
from .infrastructure_steps import resource_step
from .membership import RELEASES
from .parallel import for_all
from .releases import Bundles, activation_script
from .server_set import ServerSet
from .session import Options, Session, Survey, open_session
from .ssh import ScriptFailed
from .verification import QUICK_CHECKS, verify

BACKUP = installation.SERVER_DATA / "before-upgrade.backup"
ROLES = ("server", "agent")


async def upgrade(file: ClusterFile, options: Options, review: Review) -> None:
    """Bring all hosts to this release, or to that of the given bundles. Pods keep running. Raises MooringsError."""
    async with open_session(file, options) as session:
        bundles = session.bundles
        access = CloudAccess(session)
        survey = await access.survey()
        if access.is_missing:
            if not review.accepts(Plan(f"cluster {file.config.name}", access.plan())):
                return
            review = replace(review, output="text", write=review.report)
            await access.repair()
            survey = await access.survey()
        hosts = await installed_hosts(session, survey)
        require_supported(hosts, "upgrade")
        pending = [host for host in hosts if _releases(host) | {host.facts.current} != {bundles.of(host).release}]
        pending.sort(key=lambda host: (not _is_unsettled(host), not host.is_server, host.name))
        steps = [PlanStep(f"host {host.name}", f"{host.facts.current} -> {bundles.of(host).release}", Method.RESTART) for host in pending]
        if pending:
            steps = [*map(resource_step, access.infrastructure), *steps]
        unchanged = f"all hosts run {', '.join(sorted({host.facts.current for host in hosts}))} already"
        if not review.accepts(Plan(f"cluster {file.config.name}", steps, unchanged=unchanged)) or not pending:
            return
        if session.cloud:
            with step("network, firewall and identity"):  # the new servers may need more permissions
                await session.cloud.ensure_infrastructure()
        await for_all("copying the release", by_name(pending), partial(_stage, session, bundles))
        await _Rollout(session, bundles, hosts).run(pending)


class _Rollout:
    def __init__(self, session: Session, bundles: Bundles, hosts: Sequence[Host]) -> None:
        self._session = session
        self._bundles = bundles
        self._hosts = hosts
        self._client: HttpClient | None = None
        self._health: RolloutHealth | None = None
        self._has_recorded = False

    async def run(self, pending: Sequence[Host]) -> None:
        if not _is_unsettled(pending[0]):
            await self._begin(is_fresh=all(host in pending for host in servers_of(self._hosts)))
        for index, host in enumerate(pending):
            try:
                await self._upgrade(host)
            except BaseException:
                rest = ", ".join(other.name for other in pending[index + 1 :]) or "none"
                say(f"the upgrade stopped at {host.name}; hosts not yet touched: {rest}")
                say("repeat this command to continue there. To roll back, run it with the previous release or its --bundle")
                raise
        health = await self._health_check()
        await health.forget()
        say(f"upgraded {counted(len(pending), 'host')}")

    async def _begin(self, *, is_fresh: bool) -> None:
        """A cluster that fails beforehand would have the new release blamed for it."""
        server = servers_of(self._hosts)[0]
        moorings = program(self._bundles.of(server).release)
        kubeconfig = installation.SERVER_DATA / installation.ADMIN_KUBECONFIG
        try:
            await server.connection.read(f"{moorings} upgrade plan --kubeconfig {kubeconfig} >&2\n")
        except ScriptFailed as error:
            raise Refused(listing("`moorings upgrade plan` found obstacles, and nothing was restarted", [str(error)])) from error
        await self._verify("the cluster fails its check before the upgrade, and nothing was restarted")
        if is_fresh:
            with step(f"backup to {server.name}:{BACKUP}"):
                await server.connection.change(f"{server.moorings('server')} backup --force {BACKUP}\n")

    async def _upgrade(self, host: Host) -> None:
        release = self._bundles.of(host).release
        seconds = self._session.options.timeout
        if not _is_unsettled(host):  # the API may be down with an unsettled server
            await await_redundancy(self._session, self._hosts, f"{host.name} was not upgraded")
            await self._ensure_baseline()
        for role in ROLES:
            if role in host.facts.units:
                with step(f"{host.name}: restarting the {role}"):
                    try:
                        await host.connection.change(f"{program(release)} install {role} --wait {seconds:g}\n", seconds=seconds + 240)
                    except ScriptFailed as error:
                        raise StepFailed(listing(f"the {role} of {host.name} failed with {release}", [str(error)])) from error
        await self._verify(f"the check failed after the upgrade of {host.name}", host.name if host.is_node else "")
        health = await self._health_check()
        if _is_unsettled(host):
            await health.resume()
        await health.confirm(f"the upgrade of {host.name}")
        await host.connection.change(activation_script(release) + _pruning_script({release, host.facts.current}))

    async def _ensure_baseline(self) -> None:
        if not self._has_recorded:
            health = await self._health_check()
            await health.record()
            self._has_recorded = True

    async def _health_check(self) -> RolloutHealth:
        if self._health is None:
            options = self._session.options
            self._health = RolloutHealth(await self._api(), "upgrade", options.timeout, options.waivers, say)
        return self._health

    async def _verify(self, heading: str, node: str = "") -> None:
        await verify(await self._api(), self._session.options, heading, QUICK_CHECKS, node)

    async def _api(self) -> HttpClient:
        if self._client is None:
            _, self._client = await self._session.open_api(servers_of(self._hosts)[0])
        return self._client


async def installed_hosts(session: Session, survey: Survey) -> list[Host]:
    """Return the hosts of a cluster that matches its file, and whose hosts all answer. Raises Refused, NotCreated."""
    file = session.file
    missing = []
    if cloud := session.cloud:
        plan = await in_thread(cloud.plan)
        missing = [*(launch.name for launch in plan.launches), *(machine.name for machine in plan.surplus)]
    session.require_fit(survey.hosts, survey.unreachable)
    if not any(host.is_installed for host in survey.hosts):
        raise NotCreated.of(file.config.name, file.path)
    servers = ServerSet.of(session.config, session.uid, survey.hosts, ())
    missing += [planned.subject for planned in servers.steps()]
    if missing := [*missing, *(host.name for host in survey.hosts if not host.is_installed)]:
        raise Refused(f"the cluster differs from the file in {', '.join(missing)}: run `moorings apply -f {file.path}` first")
    return survey.hosts


async def _stage(session: Session, bundles: Bundles, host: Host) -> None:
    await install_packages(session.config, host)
    await bundles.stage(host)


def _releases(host: Host) -> set[str]:
    return {release for role, release in host.facts.units.items() if role in ROLES}


def _is_unsettled(host: Host) -> bool:
    return _releases(host) != {host.facts.current}


def _pruning_script(kept: set[str]) -> str:
    """The previous release stays: processes that it started, such as HAProxy, may still use its files."""
    return f"""\
cd {RELEASES}
for release in *; do
  case $release in {"|".join(map(shlex.quote, sorted(kept)))}) ;; *) rm -f "$release/complete"; rm -rf "$release" ;; esac
done
"""
