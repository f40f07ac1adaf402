"""Takes from Ceph the disks and hosts that have left the file. Data is copied first, and a disk goes only when Ceph calls that safe.

Source: Ceph's "Adding/Removing OSDs". A CRUSH weight of 0 empties an OSD; `osd out` alone may leave three hosts without a mapping.
"""

from collections import Counter
from collections.abc import Collection, Iterator
from functools import partial

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client.paging import all_of
from moorings_core.client.resources import PERSISTENT_VOLUMES, SECRETS
from moorings_core.clusters.lifecycle.hosts import Host, by_name
from moorings_core.clusters.lifecycle.parallel import for_all
from moorings_core.clusters.lifecycle.ssh import ScriptFailed
from moorings_core.config import own_ceph
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Loss, LossKind, Waiver, enumeration
from moorings_core.ports.objects import Key, key_of, name_of

from . import daemons, deletion, host_files, osds
from .admin import Delay
from .census import CephCensus
from .cluster_state import Osd
from .host_state import Daemon, LocalOsd
from .redundancy import read_shortfall
from .storage import OWN_SECRET, secret_of

SUBJECT = "Ceph"
FULLEST = 0.8
"""Ceph warns at 0.85 and stops copying to a disk at 0.9, and it fills disks unevenly"""


def lack_of_room(capacities: Collection[int], stored: int) -> str:
    """Return why hosts of these sizes can't hold all copies, or "". A host takes at most one copy, however large it is. Pure."""
    usable = [int(capacity * FULLEST) for capacity in capacities if capacity]
    if len(usable) < own_ceph.COPIES:
        return f"only {len(usable)} hosts would have a working disk, and the copies need {own_ceph.COPIES}"
    if sum(min(room, stored) for room in usable) < stored * own_ceph.COPIES:
        return f"the other disks have no room for {own_ceph.COPIES} copies of {stored / (1 << 30):.1f} GiB below {FULLEST:.0%} full"
    return ""


class CephRetirement:
    """`plan` says what the removals cost, and `run` makes them."""

    def __init__(self, ceph: CephCensus, client: Client) -> None:
        self._ceph = ceph
        self._client = client
        self._osds: list[Osd] = []
        self._is_ended = False
        self.is_due = False

    async def plan(self, stored: ClusterConfig) -> list[PlanStep]:
        """Return the steps. Changes nothing. Raises ApiError."""
        ceph = self._ceph
        self._is_ended = bool(ceph.hosts) and not ceph.is_wanted
        if self._is_ended:
            steps = [await self._ending_step(stored)]
        elif ceph.state is None:
            steps = []
        else:
            steps = [*self._osd_steps(), *self._daemon_steps()]
        self.is_due = any(step.method is not Method.LATER for step in steps)
        return steps

    async def run(self) -> None:
        """Raises MooringsError."""
        ceph = self._ceph
        if self._is_ended:
            await self._end()
            return
        await ceph.read()
        for osd in self._osds:  # all at once, so that no data moves to another one of them
            if osd.host:
                await ceph.admin.ceph("osd", "crush", "reweight", str(osd), "0")
            if not osd.is_up:
                await ceph.admin.ceph("osd", "out", osd.id)
        for osd in self._osds:
            await self._remove(osd)
        await ceph.read()
        await for_all(
            "removing Ceph's daemons", by_name(host for host in ceph.hosts if self._surplus(host) or self._is_done(host)), self._clear
        )
        occupied = {osd.host for osd in ceph.state.osds} if ceph.state else None
        for name in {osd.host for osd in self._osds if osd.host and occupied is not None and osd.host not in occupied}:
            await ceph.admin.ceph("osd", "crush", "remove", name)

    def _osd_steps(self) -> Iterator[PlanStep]:
        ceph = self._ceph
        assert ceph.state
        shortage = lack_of_room(self._capacities().values(), ceph.state.stored)
        self._osds = []
        for osd in ceph.leaving_osds:
            host, local = self._place(osd)
            subject = f"{SUBJECT} on {osd.host}" if osd.host else SUBJECT
            title = f"{osd} ({local.path})" if local else str(osd)
            if not osd.has_run:
                yield PlanStep(subject, f"forget {osd}, which has never run", Method.DELETE)
            elif osd.is_up:
                refusals = [f"{shortage}: add a disk, or delete volumes"] if shortage else []
                refusals += [] if host else [f"{osd} runs, but SSH does not reach its host: correct that, or switch the host off"]
                notes = ["all data keeps three copies throughout, and the disk is empty afterwards"]
                yield PlanStep(subject, f"copy the data of {title} away, and remove it", Method.DELETE, refusals=refusals, notes=notes)
            elif shortage:
                loss = Loss(LossKind.PROTECTION, f"a copy of the data of {osd}, until a disk is added", advice=shortage)
                yield PlanStep(subject, f"{title} is down, and stays known to Ceph", Method.LATER, losses=[loss])
                continue
            else:
                notes = ["redundancy is reduced until Ceph has copied its data again, and this command waits for that"]
                yield PlanStep(subject, f"remove {title}, which is down", Method.DELETE, notes=notes)
            self._osds.append(osd)

    def _daemon_steps(self) -> Iterator[PlanStep]:
        for host in self._ceph.hosts:
            if surplus := self._surplus(host):
                yield PlanStep(f"{SUBJECT} on {host.name}", f"remove {enumeration(list(map(str, surplus)))}", Method.DELETE)
            elif self._is_done(host):
                yield PlanStep(f"{SUBJECT} on {host.name}", "remove its configuration", Method.DELETE)

    def _capacities(self) -> Counter[str]:
        """Return the bytes of each host afterwards. A disk that is about to be added counts, and one that has failed does not."""
        ceph = self._ceph
        assert ceph.state
        capacities = Counter({host.name: sum(slot.size for slot in slots) for host, slots in ceph.slots.items()})
        for osd in ceph.state.osds:
            if osd.is_up and osd.host in ceph.absent:
                capacities[osd.host] += osd.size
        return capacities

    def _place(self, osd: Osd) -> tuple[Host, LocalOsd] | tuple[None, None]:
        places = [(host, local) for host, state in self._ceph.hosts.items() for local in state.osds if local.uuid == osd.uuid]
        return max(places, key=lambda place: bool(place[1].device)) if places else (None, None)

    def _surplus(self, host: Host) -> list[Daemon]:
        """Return a host's daemons that Ceph no longer has a place for. The directory of an OSD that has moved is one of them."""
        ceph = self._ceph
        state = ceph.hosts[host]
        if ceph.state is None:
            return []
        members = {osd.uuid for osd in ceph.state.osds if osd.host in (host.name, "")}
        strays = [osd.daemon for osd in state.osds if osd.uuid not in members and not (osd.device and state.daemons[osd.daemon])]
        others = [daemon for daemon in state.daemons if daemon.kind != "osd"]
        return strays if host.name in ceph.monitors else [*strays, *others]

    def _is_done(self, host: Host) -> bool:
        """Whether a host has files of Ceph that it no longer needs."""
        ceph = self._ceph
        state = ceph.hosts[host]
        if host in ceph.slots or set(state.daemons) - set(self._surplus(host)):
            return False
        return state.can_administer if ceph.needs_files(host) else ceph.is_ours(host)

    async def _remove(self, osd: Osd) -> None:
        ceph = self._ceph
        admin = ceph.admin
        if osd.has_run:
            say(f"removing {osd}")
            await admin.wait(partial(self._danger, osd), ceph.session.options.timeout, f"{osd} was not removed")
        host, local = self._place(osd)
        if host and local:
            await host.connection.change(daemons.guarded(ceph.session.uid, osds.erasing_script([local])))
        await admin.run(("ceph", "osd", "down", osd.id), ("ceph", "osd", "purge", osd.id, "--yes-i-really-mean-it"))

    async def _danger(self, osd: Osd) -> Delay | None:
        admin = self._ceph.admin
        try:
            await admin.ceph("osd", "safe-to-destroy", osd.id)
        except ScriptFailed as refusal:
            [status] = await admin.query("status")
            groups = status["pgmap"]
            remaining = groups.get("degraded_objects", 0) + groups.get("misplaced_objects", 0)
            return Delay(f"{remaining} objects are still to be copied ({str(refusal).splitlines()[-1].strip()})", remaining)
        return await read_shortfall(admin)

    async def _clear(self, host: Host) -> None:
        ceph = self._ceph
        surplus = self._surplus(host)
        script = daemons.removal_script(surplus)
        if self._is_done(host):
            script += host_files.removal_script(keeps_client=ceph.needs_files(host))
        keys = [("ceph", "auth", "rm", str(daemon)) for daemon in surplus if daemon.kind in ("mgr", "mds")]
        await host.connection.change(daemons.guarded(ceph.session.uid, script))
        await ceph.admin.run(*keys)

    async def _ending_step(self, stored: ClusterConfig) -> PlanStep:
        """Ceph goes only after an earlier `apply` has removed its classes, and their volumes are deleted."""
        secrets = set(map(key_of, await all_of(self._client, SECRETS, labels=OWN_SECRET)))
        entries = [
            entry for entry in (*stored.storage, *self._ceph.session.config.storage) if entry.backend in (own_ceph.RBD, own_ceph.CEPHFS)
        ]
        classes = {entry.name for entry in entries if Key(*own_ceph.parameter(entry, "secret").split("/")) in secrets}
        volumes = [name_of(volume) for volume in await all_of(self._client, PERSISTENT_VOLUMES) if secret_of(volume) in secrets]
        advice = "keep cephDisks until that is gone"
        refusals = [f"it has the class {enumeration(sorted(classes))}: {advice}"] if classes else []
        refusals += [f"it has the volume {enumeration(volumes)}: {advice}"] if volumes else []
        loss = Loss(LossKind.DATA, "all that is stored in Ceph", advice="no host has cephDisks any more", waiver=Waiver.ALLOW_DATA_LOSS)
        waivers = self._ceph.session.options.waivers
        return PlanStep(SUBJECT, "remove it, and erase its disks", Method.DELETE, losses=[loss], refusals=refusals, waivers=waivers)

    async def _end(self) -> None:
        await for_all("removing Ceph", by_name(self._ceph.hosts), partial(deletion.remove, delete_data=True))
        for secret in await all_of(self._client, SECRETS, labels=OWN_SECRET):
            await self._client.delete(SECRETS, name_of(secret), key_of(secret).namespace)
