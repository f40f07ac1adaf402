"""Brings the cluster's own Ceph to at least what the file says. It moves monitors, and removes no disk that has held data."""

from collections.abc import AsyncIterator, Iterator
from dataclasses import replace
from functools import partial

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import step
from moorings_core.clusters.lifecycle import scripts
from moorings_core.clusters.lifecycle.errors import StepFailed
from moorings_core.clusters.lifecycle.hosts import Host, by_name
from moorings_core.clusters.lifecycle.parallel import for_all
from moorings_core.config import own_ceph
from moorings_core.ports.client import Client
from moorings_core.ports.losses import enumeration
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.stored_file import read_file

from . import checks, daemons, full_disks, host_files, osds, recipes
from .admin import LIMITED, Delay
from .census import LOST_MONITORS, CephCensus
from .cluster_state import BYTES_PER_WEIGHT, ClusterState
from .disk_slots import Slot, Use
from .host_state import Daemon
from .storage import Demand, Keys, is_foreign

SUBJECT = "Ceph"
SETTINGS = f"""\
[global]
osd_pool_default_size = {own_ceph.COPIES}
osd_pool_default_min_size = {own_ceph.COPIES_FOR_A_WRITE}
[mon]
auth_allow_insecure_global_id_reclaim = false
mon_data_avail_warn = 10
[mds]
{recipes.MDS_SETTINGS}
"""
"""`ceph config assimilate-conf` keeps a value that the user has set. Images may fill the monitors' disk beyond Ceph's default of 30%"""


class CephGrowth:
    """`plan` describes, `run` changes the hosts, and `connect` gives the cluster its Secrets. All do nothing without `cephDisks`."""

    def __init__(self, ceph: CephCensus) -> None:
        self._ceph = ceph
        self._seconds = ceph.session.options.timeout
        self._demand = Demand.of(ceph.session.config)
        self._keys: Keys = {}
        self.is_due = False

    async def plan(self, client: Client | None) -> list[PlanStep]:
        """Return what `run` and `connect` will do. client: None while no server runs. Raises ApiError."""
        ceph = self._ceph
        if not ceph.is_wanted:
            return []
        refusals = [refusal async for refusal in self._refusals(client)] if client else []
        steps = [PlanStep(SUBJECT, "can't serve the file's classes", Method.REFUSED, refusals=refusals)] if refusals else []
        if not ceph.exists:
            copies = f"{own_ceph.COPIES} copies, of which a write needs {own_ceph.COPIES_FOR_A_WRITE}"
            steps.append(PlanStep(SUBJECT, f"set up, with {copies}", Method.CREATE))
        for host in ceph.hosts:
            steps += (PlanStep(f"{SUBJECT} on {host.name}", change, Method.CREATE) for change in self._changes(host))
        if ceph.state is None:
            steps.append(PlanStep(SUBJECT, "has no quorum: the rest is compared once it runs", Method.LATER))
        secrets = await self._demand.read_secrets(client) if client else {}
        missing = [*self._demand.missing(ceph.state)] if ceph.state else []
        missing += [f"the Secret {key}" for key in self._demand.secrets if key not in secrets]
        if missing:
            steps.append(PlanStep(SUBJECT, f"create {enumeration(missing)}", Method.CREATE))
        self.is_due = bool(steps)
        return steps

    async def run(self) -> None:
        """Follow the plan. Nothing runs without a step, so that other changes work while Ceph is ill. Raises MooringsError."""
        ceph = self._ceph
        if not self.is_due:
            return
        if ceph.state is None:
            await self._revive()
        await for_all("configuring Ceph", by_name(filter(self._outdated_files, ceph.hosts)), self._configure)
        if not ceph.exists:
            first = by_name(ceph.slots)[min(ceph.monitors)]
            with step(f"{first.name}: Ceph's first monitor"):
                await self._change(first, daemons.first_monitor_script(first))
            await self._await_quorum()
        await self._share_keys()
        await self._move_monitors()
        has_new_disks = any(slot.use is Use.NEW for slots in ceph.slots.values() for slot in slots)
        await for_all("starting Ceph's daemons", by_name(ceph.slots), self._converge)
        await ceph.read()
        await ceph.admin.wait(self._missing_osds, self._seconds, "Ceph's disks are not ready")
        if has_new_disks:
            await full_disks.relieve(ceph.admin, self._seconds)
        with step("Ceph's pools and users"):
            self._keys = await self._demand.provide(ceph.admin, self._state, self._seconds)

    async def connect(self, client: Client) -> None:
        """Write the Secrets. Raises ApiError."""
        if self.is_due:
            await self._demand.write_secrets(client, self._keys)
            self.is_due = False

    @property
    def _state(self) -> ClusterState:
        if self._ceph.state is None:
            raise StepFailed("Ceph's monitors have stopped answering: repeat this command")
        return self._ceph.state

    async def _refusals(self, client: Client) -> AsyncIterator[str]:
        """Without these, the classes of another Ceph would be pointed at one that lacks their volumes."""
        secrets = await self._demand.read_secrets(client)
        for key in (key for key, secret in secrets.items() if is_foreign(secret)):
            yield f"the Secret {key} belongs to another Ceph: move its volumes to another backend, and delete it"
        stored = config_of(await read_file(client))
        backends = {entry.backend for entry in own_ceph.entries(self._ceph.session.config)}
        if not self._ceph.exists and (used := [entry.name for entry in stored.storage if entry.backend in backends]):
            yield f"the class {used[0]} uses a Ceph that no host of the file has: name its monitors, or first remove the class"

    def _changes(self, host: Host) -> Iterator[str]:
        state = self._ceph.hosts[host]
        for slot in self._ceph.slots.get(host, ()):
            if slot.use is Use.NEW:
                yield f"format the empty disk {slot.disk.path} ({slot.size >> 30} GiB)"
            elif slot.use is Use.ADOPTED:
                yield f"take up {slot.disk.path}, which has this Ceph's data"
            elif slot.osd and slot.osd.path != slot.disk.path:
                yield f"know the disk of {slot.osd.daemon} as {slot.disk.path}"
            elif self._is_drained(slot):
                yield f"use {slot.disk.path} again"
        if stopped := [str(daemon) for daemon in self._daemons(host) if not state.daemons.get(daemon) or self._must_join(daemon)]:
            yield f"start {enumeration(stopped)}"
        elif self._outdated_files(host) or self._lacks_keys(host):
            yield "write its configuration"

    def _daemons(self, host: Host) -> list[Daemon]:
        """Return what is to run on a host, except for the OSDs that don't exist yet."""
        slots = self._ceph.slots.get(host, ())
        found = [slot.osd.daemon for slot in slots if slot.osd and slot.use is Use.KEPT]
        if slots and host.name in self._ceph.monitors:
            return [daemons.monitor_of(host.name), *daemons.helpers_of(host.name), *found]
        return found

    def _must_join(self, daemon: Daemon) -> bool:
        state = self._ceph.state
        return daemon.kind == "mon" and state is not None and state.monitors.get(daemon.name) != self._ceph.monitors[daemon.name]

    def _is_drained(self, slot: Slot) -> bool:
        """Whether its removal was begun, and the file has it again."""
        known = self._ceph.state.osds if self._ceph.state else ()
        return slot.use is Use.KEPT and any(osd.uuid == slot.osd_uuid and osd.has_run and not osd.size for osd in known)

    def _outdated_files(self, host: Host) -> dict[str, str]:
        ceph = self._ceph
        if not ceph.needs_files(host):
            return {}
        files = host_files.files_of(host, ceph.owner_record(host), list(ceph.monitors.values()))
        return host_files.outdated(files, ceph.hosts[host].checksums)

    def _lacks_keys(self, host: Host) -> bool:
        state = self._ceph.hosts[host]
        is_blind = host.is_server and str(own_ceph.HEALTH_KEYRING) not in state.checksums
        return self._ceph.needs_files(host) and (is_blind or (host in self._ceph.slots and not state.can_administer))

    async def _change(self, host: Host, script: str) -> str:
        return await host.connection.change(daemons.guarded(self._ceph.session.uid, script))

    async def _configure(self, host: Host) -> None:
        await host.connection.change(host_files.writing_script(self._outdated_files(host)))
        host.facts = replace(host.facts, ceph_owner=self._ceph.owner_record(host), has_ceph_daemons=host in self._ceph.slots)

    async def _revive(self) -> None:
        """Start the monitors as they are configured. Only their quorum can tell what else is there."""
        ceph = self._ceph

        async def start(host: Host) -> None:
            await self._change(host, daemons.start_script([daemon for daemon in ceph.hosts[host].daemons if daemon.kind == "mon"]))

        await for_all("starting Ceph's monitors", by_name(host for host, state in ceph.hosts.items() if state.has_monitor), start)
        await self._await_quorum()
        await ceph.inspect()

    async def _await_quorum(self, member: str = "") -> None:
        ceph = self._ceph

        async def delay() -> Delay | None:
            await ceph.read()
            if ceph.state is None:
                return Delay(f"its monitors have no quorum. If most of them are lost, {LOST_MONITORS}")
            return Delay(f"the monitor on {member} has not joined") if member and member not in ceph.state.quorum else None

        await ceph.read()
        await ceph.admin.wait(delay, self._seconds, "Ceph does not run")

    async def _share_keys(self) -> None:
        ceph = self._ceph
        admin = ceph.admin
        await self._change(admin.host, f"{LIMITED}printf %s '{SETTINGS}' | {daemons.CEPH} config assimilate-conf -i -\n")
        admin_keyring = await admin.ceph("auth", "get", "client.admin")
        health_key = await admin.run((*recipes.key_command(own_ceph.HEALTH_USER), "mon", "allow r"))
        health_keyring = f"[{own_ceph.HEALTH_USER}]\nkey = {health_key.strip()}\n"

        async def share(host: Host) -> None:
            script = scripts.write_file(host_files.ADMIN_KEYRING, admin_keyring.encode()) if host in ceph.slots else ""
            script += scripts.write_file(str(own_ceph.HEALTH_KEYRING), health_keyring.encode()) if host.is_server else ""
            await self._change(host, script)

        await for_all("copying Ceph's keys", by_name(filter(self._lacks_keys, ceph.hosts)), share)

    async def _move_monitors(self) -> None:
        """A dead monitor goes before its successor joins, and a running one afterwards: either way the quorum needs no newcomer."""
        ceph = self._ceph
        wanted = ceph.monitors
        hosts = by_name(ceph.slots)
        joining = [name for name in wanted if name in hosts and not self._has_sound_monitor(hosts[name])]
        for name in self._state.monitors.keys() - self._state.quorum:
            if name in joining or name not in wanted:
                await ceph.admin.ceph("mon", "remove", name)
                await ceph.admin.run(*(("ceph", "auth", "rm", str(helper)) for helper in daemons.helpers_of(name)))
        for name in joining:
            with step(f"{name}: Ceph's monitor"):
                await self._change(hosts[name], daemons.monitor_script(name))
                await self._await_quorum(name)
        for name in self._state.quorum - wanted.keys():
            await ceph.admin.ceph("mon", "remove", name)
            await self._await_quorum()

    def _has_sound_monitor(self, host: Host) -> bool:
        monitor = daemons.monitor_of(host.name)
        return monitor in self._ceph.hosts[host].daemons and not self._must_join(monitor)

    async def _converge(self, host: Host) -> None:
        ceph = self._ceph
        state = ceph.hosts[host]
        members = {osd.uuid for osd in self._state.osds}
        # Ceph reuses numbers, so the directories of former OSDs would be in the way.
        strays = [osd.daemon for osd in state.osds if osd.uuid not in members and not osd.is_unfinished]
        script = osds.erasing_script([osd for osd in state.osds if osd.is_unfinished]) + daemons.removal_script(strays)
        wanted = self._daemons(host)
        script += "".join(daemons.helper_script(daemon) for daemon in wanted if daemon not in state.daemons)
        await self._change(host, script + daemons.start_script(wanted))
        for slot in ceph.slots[host]:
            await self._converge_disk(host, slot)

    async def _converge_disk(self, host: Host, slot: Slot) -> None:
        change = partial(self._change, host)
        if slot.use is Use.NEW:
            number = await change(osds.creation_script(slot.disk, checks.memory_target(self._ceph.hosts[host])))
            await change(daemons.start_script([Daemon("osd", number.strip())]))
        elif slot.use is Use.ADOPTED:
            number = next(osd.id for osd in self._state.osds if osd.uuid == slot.osd_uuid)
            await change(osds.adoption_script(slot.disk, number) + daemons.start_script([Daemon("osd", number)]))
        elif slot.osd and slot.osd.path != slot.disk.path:
            await change(osds.renaming_script(slot.osd, slot.disk.path))
        if slot.osd and self._is_drained(slot):
            name = str(slot.osd.daemon)
            await self._ceph.admin.run(
                ("ceph", "osd", "crush", "reweight", name, str(slot.size / BYTES_PER_WEIGHT)), ("ceph", "osd", "in", name)
            )

    async def _missing_osds(self) -> Delay | None:
        [osd_map] = await self._ceph.admin.query("osd dump")
        running = {osd["uuid"] for osd in osd_map["osds"] if osd["up"]}
        slots = [(host, slot) for host, slots in self._ceph.slots.items() for slot in slots if slot.use is not Use.FAILED]
        down = [f"{slot.disk.path} on {host.name}" for host, slot in slots if slot.osd_uuid not in running]
        return Delay(f"the OSD of {enumeration(down)} is down; see `journalctl -u 'ceph-osd@*'` there", len(down)) if down else None
