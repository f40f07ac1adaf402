"""`moorings cluster delete` on listed hosts."""

from collections.abc import Sequence
from functools import partial

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Loss, LossKind, ObjectName, enumeration

from . import host_setup, kept_data
from .ceph import deletion as ceph_deletion
from .errors import Refused, StepFailed, listing
from .hosts import Host, Target, by_name, servers_of
from .inventory import read_inventory
from .kept_data import KeptData
from .membership import Membership
from .parallel import for_all
from .preflight import foreign_reason
from .session import Session, Survey


class HostDeletion:
    """`plan` reads, `run` changes, `outcome` reports. All raise MooringsError."""

    def __init__(self, session: Session, *, delete_data: bool) -> None:
        self._session = session
        self._name = session.config.name
        self._delete_data = delete_data
        self._listed = Survey()
        self._unlisted = Survey()
        self._expected: dict[str, Membership] = {}
        """What the hosts that are not in the file were, by address"""
        self._members: list[Host] = []
        self._kept: list[KeptData] = []
        self._ceph: list[Host] = []
        """Those with a part of the cluster's own Ceph"""

    @property
    def has_cluster(self) -> bool:
        """Whether there is more to delete than kept data."""
        return bool(self._members)

    async def plan(self) -> list[PlanStep]:
        """Return what `run` will do."""
        await self._inspect()
        steps = [PlanStep(f"host {host.name}", f"uninstall moorings from {host.target.address}", Method.DELETE) for host in self._members]
        for data in self._doomed():
            loss = Loss(LossKind.DATA, "the data in", [ObjectName("File", "", place) for place in data.places])
            steps.append(PlanStep(f"host {data.host.name}", "data that an earlier deletion has kept", Method.DELETE, losses=[loss]))
        steps += self._ceph_steps()
        if steps and (unreachable := self._unreachable()):
            steps.append(PlanStep("other hosts", "can't be reached", Method.LATER, notes=unreachable))
        return steps

    async def run(self) -> None:
        """Uninstall the hosts. Only the servers know those that the file has lost, so these are written down first."""
        uninstall = partial(host_setup.uninstall, delete_data=self._delete_data)
        listed = [host for host in self._members if host in self._listed.hosts]
        await self._remember(list(self._expected))
        await for_all("uninstalling nodes that left the file", by_name(host for host in self._members if host not in listed), uninstall)
        if listed:
            self._session.files.remove()
        await for_all("uninstalling servers", by_name(servers_of(listed)), uninstall)
        await for_all("uninstalling nodes", by_name(host for host in listed if not host.is_server), uninstall)
        remove_ceph = partial(ceph_deletion.remove, delete_data=self._delete_data)
        await for_all("stopping Ceph", by_name(self._ceph), remove_ceph)  # last, because the nodes need it to unmount its volumes
        self._ceph = [host for host in self._ceph if host.facts.has_ceph_daemons and not self._delete_data]
        await for_all("deleting kept data", {data.host.target.address: data for data in self._doomed()}, KeptData.delete)
        await self._find_kept([*self._members, *(data.host for data in self._kept)])
        unfinished = [*(target for target, _ in self._unlisted.unreachable), *(data.host.target for data in self._kept)]
        unfinished += [host.target for host in self._ceph]
        await self._remember([target.address for target in unfinished if target.address in self._expected])

    def outcome(self) -> str:
        """Return what is left. Raises StepFailed if that is more than the user has asked for."""
        problems = []
        if unreachable := self._unreachable():
            problems.append(listing("these hosts may still run moorings: repeat this command when they are back", unreachable))
        if self._unlisted.unreachable:
            problems.append(f"If those that left the file are gone for good, delete {kept_data.unlisted_file(self._name)} on the servers")
        if self._kept and self._delete_data:
            commands = [f"{data.host.target.title}: sudo rm -r --one-file-system {' '.join(data.places)}" for data in self._kept]
            problems.append(
                listing(f"this data is left, and is not known to be that of {self._name}. If it is, run on each host", commands)
            )
        if problems:
            raise StepFailed("\n".join(problems))
        if self._kept or self._ceph:
            places = [f"{data.host.target.title}: {', '.join(data.places)}" for data in self._kept]
            places += [
                f"{host.target.title}: Ceph's disks and /var/lib/ceph, which `moorings cluster restore` adopts" for host in self._ceph
            ]
            return listing(f"no host runs the cluster {self._name}. This data is kept until you add --delete-data", places)
        return f"no host has any part of the cluster {self._name}"

    async def _inspect(self) -> None:
        session = self._session
        self._listed = await session.survey(session.listed_targets())
        reasons = {host: foreign_reason(session.config, host, session.uid) for host in self._listed.hosts if _is_installed(host)}
        if foreign := [f"{host.target.title}: {reason}" for host, reason in reasons.items() if reason]:
            raise Refused(listing("nothing was deleted, because the file lists hosts that are not this cluster's", foreign))
        remembered = [entry for host in servers_of(self._listed.hosts) for entry in await kept_data.read_unlisted(host, self._name)]
        self._expected = {entry.addresses[0]: entry for entry in (*remembered, *await self._unlisted_nodes())}
        listed = {target.address for target in session.listed_targets()}
        targets = [Target(address, entry.name) for address, entry in self._expected.items() if address not in listed]
        self._unlisted = await session.survey(targets)
        hosts = [*self._listed.hosts, *self._unlisted.hosts]
        self._members = [host for host in hosts if host.facts.membership and self._is_ours(host, host.facts.membership)]
        self._ceph = list(filter(self._has_our_ceph, hosts))
        await self._find_kept([host for host in hosts if not _is_installed(host)])

    def _has_our_ceph(self, host: Host) -> bool:
        """A Ceph that an earlier cluster of this name has left is not deleted together with a later one."""
        owner = host.facts.ceph_owner
        return owner is not None and self._is_ours(host, owner) and self._session.uid in ("", owner.uid)

    def _ceph_steps(self) -> list[PlanStep]:
        names = enumeration([host.name for host in self._ceph if host.facts.has_ceph_daemons])
        if names and self._delete_data:
            loss = Loss(LossKind.DATA, "all that is stored in Ceph")
            return [PlanStep(f"Ceph on {names}", "remove it, and erase its disks", Method.DELETE, losses=[loss])]
        return [PlanStep(f"Ceph on {names}", "stop it, and keep its data", Method.KEEP)] if names and self._members else []

    async def _unlisted_nodes(self) -> list[Membership]:
        """Return the hosts that were taken out of the file without an `apply`."""
        session = self._session
        servers = [host for host in servers_of(self._listed.hosts) if host.facts.membership and "server" in host.facts.active]
        if not servers:
            return []
        try:
            _, client = await session.open_api(servers[0])
            inventory = await read_inventory(client)
        except (MooringsError, OSError) as error:
            say(f"warning: only the file's hosts are known, because the API does not answer: {error}")
            return []
        names = by_name(self._listed.hosts)
        addresses = {target.address for target in session.listed_targets()}
        unlisted = {name: entry.address for name, entry in inventory.items() if name not in names and entry.address not in addresses}
        return [Membership(self._name, session.uid, name, [address], {}) for name, address in unlisted.items()]

    def _is_ours(self, host: Host, membership: Membership) -> bool:
        """A host that is not in the file may have joined another cluster of the same name."""
        if host in self._listed.hosts:
            return membership.cluster == self._name
        return membership.uid == self._expected[host.target.address].uid

    async def _find_kept(self, hosts: Sequence[Host]) -> None:
        found = [await kept_data.read_kept(host) for host in hosts]
        self._kept = [data for data in found if data and (data.owner is None or self._is_ours(data.host, data.owner))]

    def _doomed(self) -> list[KeptData]:
        return [data for data in self._kept if data.owner and self._delete_data]

    def _unreachable(self) -> list[str]:
        return [f"{target.title}: {reason}" for target, reason in (*self._listed.unreachable, *self._unlisted.unreachable)]

    async def _remember(self, addresses: Sequence[str]) -> None:
        if self._expected:
            for server in servers_of(self._listed.hosts):
                await kept_data.write_unlisted(server, self._name, [self._expected[address] for address in addresses])


def _is_installed(host: Host) -> bool:
    """Data that an earlier deletion has kept is no installation."""
    return bool(host.facts.membership or host.facts.units)
