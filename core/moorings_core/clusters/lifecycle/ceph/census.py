"""Reads the hosts and Ceph for a command, and judges them."""

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import suppress

from moorings_core.base.addresses import url_host
from moorings_core.clusters.lifecycle.census import Census
from moorings_core.clusters.lifecycle.errors import PreflightFailed
from moorings_core.clusters.lifecycle.hosts import Host, Target, by_name
from moorings_core.clusters.lifecycle.membership import Membership
from moorings_core.clusters.lifecycle.session import Session
from moorings_core.clusters.lifecycle.ssh import ScriptFailed
from moorings_core.config import own_ceph

from . import checks, monitors
from .admin import Admin
from .cluster_state import ClusterState, Osd, read_cluster_state
from .disk_slots import Slot, Use, slots_of
from .host_state import HostState, read_host_state

LOST_MONITORS = "see docs/guides/ceph-on-hosts.md#two-hosts-are-lost"


class CephCensus:
    """What exists of a cluster's own Ceph. state: None while it has no quorum; an empty one before it is founded."""

    def __init__(self, session: Session, census: Census) -> None:
        self.session = session
        self.census = census
        self.is_wanted = own_ceph.has_disks(session.config)
        self.hosts: dict[Host, HostState] = {}
        """Those that have a part of it or get one, including any that have left the file"""
        self.state: ClusterState | None = ClusterState()
        self.slots: dict[Host, list[Slot]] = {}
        """Of the file's hosts with disks"""

    async def inspect(self) -> None:
        """Read everything, and run the preflight. A cluster without Ceph costs no further script. Raises MooringsError."""
        hosts = [host for host in self.census.hosts if self.needs_files(host) or self.is_ours(host)]
        if hosts:
            hosts += filter(self.is_ours, await self._leaving_hosts())
        await self.read(hosts)
        errors = []
        for host, state in self.hosts.items():
            slots = self.slots.get(host, [])
            errors += [f"{host.target.title}: {text}" for text in checks.obstacles(host, state, slots, self.session.uid)]
            for text in checks.warnings(host, state, slots):
                self.session.warn(f"warning: {host.target.title}: {text}")
        if errors := errors or list(self._obstacles()):
            raise PreflightFailed(errors)

    async def read(self, hosts: Sequence[Host] | None = None) -> None:
        """Read these hosts, or the same ones again, and Ceph. Raises ScriptFailed."""
        hosts = list(self.hosts) if hosts is None else hosts
        self.hosts = dict(zip(hosts, await asyncio.gather(*map(read_host_state, hosts)), strict=True))
        self.state = None if self.exists else ClusterState()
        if self._runs_a_monitor():
            with suppress(ScriptFailed):
                self.state = await read_cluster_state(self.admin)
        members = {osd.uuid for osd in self.state.osds} if self.state and self.exists else None
        listed = [host for host in self.census.hosts if host in self.hosts and host.target.ceph_disks]
        self.slots = {host: slots_of(self.hosts[host], self.session.uid, members) for host in listed}

    def needs_files(self, host: Host) -> bool:
        """Whether the file gives a host daemons, or it is a server that watches them."""
        return self.is_wanted and host in self.census.hosts and bool(host.target.ceph_disks or host.is_server)

    def is_ours(self, host: Host) -> bool:
        """Whether a host's files of Ceph are this cluster's."""
        owner = host.facts.ceph_owner
        return owner is not None and owner.uid == self.session.uid

    def owner_record(self, host: Host) -> Membership:
        """Return what a host keeps as the owner of its Ceph."""
        return Membership(self.session.config.name, self.session.uid, host.name, [], {})

    @property
    def exists(self) -> bool:
        """Whether a host has a monitor of it."""
        return any(state.has_monitor and self.is_ours(host) for host, state in self.hosts.items())

    @property
    def admin(self) -> Admin:
        """Runs commands on a host that stays, if one has the key."""
        hosts = [host for host, state in self.hosts.items() if state.can_administer and self.is_ours(host)]
        return Admin(min(hosts, key=lambda host: (not self.hosts[host].has_monitor, host not in self.slots, host.name)))

    @property
    def absent(self) -> set[str]:
        """The names of the file's hosts with disks that can't be reached."""
        return {self.census.name_of(target) for target, _ in self.census.unreachable if target.ceph_disks}

    @property
    def monitors(self) -> dict[str, str]:
        """The monitors that it is to have: their addresses by name."""
        candidates = {host.name: host.addresses[0] for host in self.slots}
        on_hosts = {host.name: host.addresses[0] for host, state in self.hosts.items() if state.has_monitor}
        return monitors.choose(self.state.monitors if self.state else on_hosts, candidates, self.absent)

    @property
    def leaving_osds(self) -> list[Osd]:
        """The OSDs whose disks the file no longer has, and those that an interrupted command has begun."""
        kept = {slot.osd_uuid for slots in self.slots.values() for slot in slots}
        return [osd for osd in self.state.osds if osd.uuid not in kept and osd.host not in self.absent] if self.state else []

    def completed(self, text: str) -> str:
        """Return the cluster file with the monitors."""
        return own_ceph.with_monitors(text, self.session.config, [url_host(address) for address in self.monitors.values()])

    def _runs_a_monitor(self) -> bool:
        states = [state for host, state in self.hosts.items() if self.is_ours(host) and state.can_administer]
        return any(runs for state in states for daemon, runs in state.daemons.items() if daemon.kind == "mon")

    def _obstacles(self) -> Iterator[str]:
        if mixture := checks.mixed_foundings({host.name: state for host, state in self.hosts.items() if self.is_ours(host)}):
            yield mixture
            return
        if not self.is_wanted:
            return
        if not self.exists:
            unreached = [target.title for target, _ in self.census.unreachable if target.ceph_disks]
            survivors = [host.name for host, slots in self.slots.items() if any(slot.use is not Use.NEW for slot in slots)]
            if unreached:
                yield f"{unreached[0]} has cephDisks and can't be reached, and Ceph is set up only when all its hosts answer"
            elif survivors:
                yield f"{survivors[0]} has Ceph's data, but no host has a monitor: {LOST_MONITORS}"
        elif self.state is None:
            yield from self._lost_majority()
        elif not any(self.monitors.get(name) == self.state.monitors[name] for name in self.state.quorum):
            yield "all of Ceph's running monitors would move at once, and its clients would lose it: keep one of their hosts for now"

    def _lost_majority(self) -> Iterator[str]:
        """Disks get data only after three monitors have joined, so with data, a single monitor would wait for ever."""
        holders = [host.name for host, state in self.hosts.items() if state.has_monitor]
        has_data = any(slot.use is not Use.NEW for slots in self.slots.values() for slot in slots)
        if has_data and len(holders) + len(self.absent) == 1:
            choice = "bring back another one's host, let this one go on alone, or give up Ceph's data for a backup"
            yield f"only {holders[0]} has a monitor of Ceph, and that is no majority: {choice} ({LOST_MONITORS})"

    async def _leaving_hosts(self) -> list[Host]:
        census = self.census
        known = by_name(census.outsiders)
        targets = [
            Target(census.inventory[name].address, name) for name in census.leaving if name not in known and name in census.inventory
        ]
        survey = await self.session.survey(targets)
        for host in survey.hosts:
            host.addresses = tuple(host.facts.membership.addresses) if host.facts.membership else ("",)
        reached = [*census.outsiders, *survey.hosts]
        return [host for host in reached if host.facts.ceph_owner and host.facts.ceph_owner.name == host.name]
