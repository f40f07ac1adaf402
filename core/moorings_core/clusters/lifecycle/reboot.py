"""`moorings cluster reboot`: one host at a time, each after a drain, and only while the rest of the cluster is well."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.polling import until_async
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep, counted
from moorings_core.base.terminal.progress import say, step
from moorings_core.client import drain
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NODES
from moorings_core.client.rollout_health import RolloutHealth
from moorings_core.config.cluster_map import NAMESPACE
from moorings_core.ports.losses import Loss, LossKind, Waiver, enumeration
from moorings_core.ports.objects import annotation_of, name_of

from . import apt, host_reboot, reboot_record, server_health
from .ceph import redundancy
from .cloud_access import CloudAccess
from .cluster_text import ClusterFile, has_own_etcd
from .errors import Refused, StepFailed
from .etcd_membership import Members
from .hosts import Host, by_name, servers_of
from .session import Options, Session, open_session
from .ssh import ScriptFailed
from .upgrade import installed_hosts
from .verification import QUICK_CHECKS, verify

UPGRADE_SECONDS = 3600.0
WHILE_AWAY = (Waiver.ALLOW_STRANDING, Waiver.ALLOW_DATA_LOSS)
"""What a drain asks for to evict pods that wait for their node. `_step` has judged those already"""


@dataclass(frozen=True, slots=True)
class Request:
    """hosts: names; none stands for all. updates: the system's packages are upgraded first. if_needed: other hosts are skipped."""

    hosts: Sequence[str] = ()
    updates: bool = False
    if_needed: bool = False


async def reboot(file: ClusterFile, options: Options, request: Request, review: Review) -> None:
    """Stop at the first host that fails. Raises MooringsError."""
    async with open_session(file, options) as session:
        hosts = await installed_hosts(session, await CloudAccess(session).survey())
        rounds = _Reboots(session, request, hosts)
        steps = await rounds.plan()
        if review.accepts(Plan(f"cluster {file.config.name}", steps, unchanged="no host needs a reboot")) and steps:
            await rounds.run()


class _Reboots:
    _client: HttpClient

    def __init__(self, session: Session, request: Request, hosts: Sequence[Host]) -> None:
        self._session = session
        self._options = session.options
        self._request = request
        self._hosts = by_name(hosts)
        self._boots: dict[str, str] = {}
        """The hosts that are not done, in their order, as `reboot_record` has them"""

    async def plan(self) -> list[PlanStep]:
        if unknown := sorted(set(self._request.hosts) - self._hosts.keys()):
            raise Refused(f"the cluster has no host {unknown[0]}: it has {enumeration(sorted(self._hosts))}")
        await self._open_api()
        record = await reboot_record.read(self._client, updates=self._request.updates)
        recorded = {name: boot for name, boot in record.items() if name in self._hosts}
        boots = {host.name: "" for host in await self._chosen(is_resumed=bool(recorded))} | recorded
        self._boots = dict(sorted(boots.items(), key=lambda item: self._turn(*item)))
        placement = await drain.read_placement(self._client)
        advice = f"delete the ConfigMap {NAMESPACE}/{reboot_record.NAME} to begin anew"
        notes = [f"an earlier command has left this to do; {advice}"] if recorded else []
        return [self._step(self._hosts[name], placement, notes if index == 0 else ()) for index, name in enumerate(self._boots)]

    async def run(self) -> None:
        health = self._health()
        await health.resume()
        await health.record()
        await self._write_record()
        count = 0
        for name in list(self._boots):
            try:
                count += await self._take_turn(self._hosts[name])
            except BaseException:
                say(f"stopped at {name}; hosts not yet touched: {', '.join(list(self._boots)[1:]) or 'none'}")
                say("repeat this command to continue there")
                raise
            del self._boots[name]
            await self._write_record()
        await self._health().forget()
        say(f"rebooted {counted(count, 'host')}")

    async def _chosen(self, *, is_resumed: bool) -> list[Host]:
        request = self._request
        names = request.hosts or (() if is_resumed else self._hosts)
        hosts = [self._hosts[name] for name in names]
        if request.if_needed and not request.updates:
            return [host for host in hosts if await host_reboot.reason_to_reboot(host)]
        return hosts

    def _turn(self, name: str, boot: str) -> tuple[bool, bool, bool, str]:
        """First a host that was left half done, then the servers. This machine comes last, because its reboot ends the command."""
        host = self._hosts[name]
        own = Path(host_reboot.BOOT_ID)
        return not boot, own.exists() and own.read_text().strip() == host.facts.boot_id, not host.is_server, name

    def _has_rebooted(self, host: Host) -> bool:
        return self._boots[host.name] not in ("", host.facts.boot_id)

    def _step(self, host: Host, placement: Placement, notes: Sequence[str] = ()) -> PlanStep:
        subject = f"host {host.name}"
        if self._has_rebooted(host):
            return PlanStep(subject, "has rebooted: check it", Method.LIVE, notes=notes)
        request = self._request
        change = "update its packages, and reboot" if request.updates else "reboot"
        found = placement.losses([host.name], for_good=False)
        losses = [loss for loss in found if loss.kind is LossKind.POD or loss.waiver is None]
        if waiting := [name for loss in found if loss.kind is LossKind.NODE for name in loss.objects if name.kind == "Pod"]:
            losses.append(Loss(LossKind.POD, "while it reboots, the pods", waiting, "no other node can run them"))
        node = placement.nodes.get(host.name)
        stays_cordoned = node is not None and node["spec"].get("unschedulable") and not annotation_of(node, server_health.CORDONED)
        advice = f"run `kubectl uncordon {host.name}` first"
        refusals = [f"you have cordoned it, so the pods that wait for it could not return: {advice}"] if waiting and stays_cordoned else []
        if servers_of(self._hosts.values()) == [host]:
            losses.append(Loss(LossKind.FUNCTION, "the API, while the only server reboots"))
        if redundancy.has_daemons(host):
            losses.append(redundancy.WHILE_AWAY)
        return PlanStep(
            subject,
            f"{change} if it needs to" if request.updates and request.if_needed else change,
            Method.DRAIN if host.is_node else Method.RESTART,
            losses=losses,
            refusals=refusals,
            notes=[*notes, *placement.budget_notes([host.name])],
            waivers=self._options.waivers,
        )

    async def _take_turn(self, host: Host) -> bool:
        """Return whether the host has rebooted."""
        if not self._has_rebooted(host):
            await self._require_others_well(host)
            if self._request.updates:
                with step(f"{host.name}: updating its packages"):
                    await host.connection.change(apt.upgrade_script(), seconds=UPGRADE_SECONDS)
            if self._request.if_needed and not await host_reboot.reason_to_reboot(host):
                say(f"{host.name} needs no reboot")
            else:
                host = await self._reboot(host)
        await self._settle(host)
        return self._has_rebooted(host)

    async def _require_others_well(self, host: Host) -> None:
        outcome = f"{host.name} was not rebooted"
        if down := [name_of(node) for node in await all_of(self._client, NODES) if not is_ready(node) and name_of(node) != host.name]:
            raise Refused(f"{outcome}, because {enumeration(down)} is not Ready")
        for server in servers_of(self._hosts.values()):
            if server is not host:
                await self._await_server(server, outcome)
        await self._await_ceph(outcome)

    async def _await_ceph(self, outcome: str) -> None:
        await redundancy.await_redundancy(self._session, self._hosts.values(), outcome)

    async def _await_server(self, server: Host, outcome: str) -> None:
        """A server's API also works through the other members of etcd, so its own is asked."""
        await self._session.open_api(server)
        if not has_own_etcd(self._session.config):
            return
        etcd = Members(self._session.config, self._session.uid)
        late = StepFailed(f"{outcome}: etcd on {server.name} does not serve; see `journalctl -u moorings-etcd` there")
        await until_async(lambda: etcd.has_quorum([server]), self._options.timeout, host_reboot.POLL_SECONDS, lambda: late)

    async def _reboot(self, host: Host) -> Host:
        try:
            if host.is_node:
                placement = await drain.read_placement(self._client)
                Plan(host.name, [self._step(host, placement)]).require_possible(f"{host.name} was not rebooted")
                await self._drain(host.name)
            await self._await_ceph(f"{host.name} was not rebooted")  # an update or a drain can take long
            self._boots[host.name] = host.facts.boot_id
            await self._write_record()
            await host_reboot.request(host)
        except (drain.DrainRefused, ScriptFailed, StepFailed):
            await server_health.uncordon(self._client)
            raise
        with step(f"{host.name}: rebooting"):
            self._hosts[host.name] = await host_reboot.await_return(self._session, host)
        await self._open_api()  # it may have led through that host
        return self._hosts[host.name]

    async def _drain(self, name: str) -> None:
        say(f"draining {name}")
        await server_health.cordon(self._client, name)
        waivers = {*self._options.waivers, *WHILE_AWAY}
        seconds = self._options.timeout
        await drain.drain(
            self._client, name, seconds, running=True, force=False, report=say, waivers=waivers, for_good=False, undone="rebooted"
        )

    async def _settle(self, host: Host) -> None:
        if host.is_server:
            await self._await_server(host, f"{host.name} is not well")
        if host.is_node:
            await host_reboot.await_node(self._client, host, self._options.timeout)
        await server_health.uncordon(self._client)
        await self._await_ceph(f"{host.name} is not well")
        await verify(self._client, self._options, f"the check of {host.name} failed", QUICK_CHECKS, host.name if host.is_node else "")
        health = self._health()
        await health.resume()
        await health.confirm(f"the reboot of {host.name}", restarts_pods=True)

    def _health(self) -> RolloutHealth:
        return RolloutHealth(self._client, "reboot", self._options.timeout, self._options.waivers, say)

    async def _open_api(self) -> None:
        _, self._client = await self._session.open_api(servers_of(self._hosts.values())[0])

    async def _write_record(self) -> None:
        await reboot_record.write(self._client, self._boots, updates=self._request.updates)
