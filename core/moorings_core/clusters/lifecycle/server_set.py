"""Which hosts are servers, which are to become or stop being one, and whether the cluster's store is still among them. Pure."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.ports.cluster import ClusterConfig, StoreConfig
from moorings_core.ports.losses import Loss, LossKind, ObjectName

from .cluster_text import store_on
from .etcd import is_own_etcd
from .hosts import Host, by_name, newest_roster, servers_of
from .membership import Roster
from .server_data import ASIDE


@dataclass(frozen=True, slots=True)
class ServerSet:
    """The servers among the hosts that were reached."""

    config: ClusterConfig
    roster: Roster
    wanted: Sequence[Host]
    """Those of the file"""
    retiring: Sequence[Host]
    """Those of the cluster that the file does not have as servers"""
    stale: Sequence[Host]
    """Hosts with the remains of a server that the cluster has gone on without"""

    @classmethod
    def of(
        cls, config: ClusterConfig, uid: str, hosts: Sequence[Host], outsiders: Sequence[Host], *, is_restore: bool = False
    ) -> ServerSet:
        """Sort the file's hosts, and the outsiders that have left it."""
        reached = [*hosts, *outsiders]
        roster = newest_roster(reached, uid)
        wanted = servers_of(hosts)
        others = [host for host in reached if host not in wanted]
        if is_restore or not any(host.holds_store for host in reached):
            return cls(config, Roster(generation=roster.generation), wanted, [], [host for host in others if host.has_server_parts])
        stale = [host for host in reached if host.has_server_parts and host.facts.membership and host.name not in roster.servers]
        if all(host in stale for host in reached if host.holds_store):
            stale = []  # restored by hand, or the only copy that is left
        retiring = [host for host in others if host not in stale and (host.has_server_parts or host.name in roster.servers)]
        return cls(config, roster, wanted, retiring, stale)

    @property
    def hosts(self) -> list[Host]:
        """All that are servers at some time of the change."""
        return [*self.wanted, *self.retiring]

    @property
    def holders(self) -> list[Host]:
        """Those with the cluster's keys and store, the best one to work with first."""
        holders = [host for host in self.hosts if host.holds_store and host not in self.stale]
        return sorted(holders, key=lambda host: (host not in self.wanted, not host.runs_server))

    @property
    def store(self) -> StoreConfig | None:
        """The store in use; None if no server has recorded one."""
        records = (host.facts.store for host in self.holders)
        return next((StoreConfig(record.backend, record.parameters) for record in records if record), None)

    @property
    def members(self) -> list[Host]:
        """Those with data of etcd."""
        return [host for host in self.hosts if "etcd" in host.facts.data and host not in self.stale]

    @property
    def lost(self) -> list[str]:
        """The servers of the cluster that were not reached."""
        return sorted(self.roster.servers.keys() - by_name(self.hosts).keys())

    @property
    def is_split(self) -> bool:
        """Whether several have a store, and not a shared one."""
        return len(self.holders) > 1 and any(host.facts.store and host.facts.store.backend != "etcd" for host in self.holders)

    @property
    def is_intact(self) -> bool:
        """Whether every recorded server runs."""
        return self.roster.servers.keys() <= {host.name for host in self.holders if host.runs_server}

    def is_majority(self, hosts: Collection[Host]) -> bool:
        """Whether they are most of the recorded servers. During a change etcd may have fewer members, and need fewer."""
        return 2 * len(hosts) > len(self.roster.servers)

    def addresses(self, hosts: Sequence[Host]) -> dict[str, str]:
        """Return their addresses as servers, by name."""
        return {host.name: host.server_address(self.config) for host in hosts}

    def steps(self, new_machines: Collection[str] = ()) -> list[PlanStep]:
        """Return what changes, apart from the start of new servers. new_machines: the servers that a cloud has yet to create."""
        steps = [
            PlanStep(f"host {host.name}", f"stop its outdated server, and move the data to {ASIDE}", Method.LIVE) for host in self.stale
        ]
        if self.store is None:
            return steps
        if is_own_etcd(self.store):
            empty = [host for host in self.wanted if host.name in self.roster.servers and host not in self.members]
            steps += [PlanStep(f"host {host.name}", "replace its member of etcd, which has no data", Method.CREATE) for host in empty]
        names = sorted({*by_name(self.wanted), *new_machines})
        before = sorted({*by_name(self.holders), *by_name(self.retiring), *self.lost})
        if names != before:
            steps.append(self._change_step(before, names))
        elif not new_machines and self._is_unfinished():
            steps.append(PlanStep("servers", "bring the store in line with the servers", Method.RESTART, "servers"))
        return steps

    def _is_unfinished(self) -> bool:
        if len(self.wanted) == 1:
            return bool(self.members)
        if self.store is None or not is_own_etcd(self.store):
            return False
        store = store_on(self.addresses(self.wanted).values(), self.store.parameters)
        return any(host.facts.store and not host.facts.store.matches(store) for host in self.holders)

    def _change_step(self, before: Sequence[str], after: Sequence[str]) -> PlanStep:
        assert self.store
        leaving = [ObjectName("Node", "", name) for name in before if name not in after]
        losses = [Loss(LossKind.ADDRESS, "the API on", leaving, "copies of the kubeconfig may name it")] if leaving else []
        if len(after) < len(before) and self.store.backend == "etcd":
            losses.append(Loss(LossKind.PROTECTION, f"the redundancy of {len(before)} servers"))
        notes = [f"{name} can't be reached, and is given up as a server" for name in self.lost if name not in after]
        if self.store.backend != "etcd" and (len(after) > 1 or self.retiring):
            notes.append(f"the store moves from {self.store.backend} {'to' if len(after) > 1 else 'through a temporary'} etcd")
        elif is_own_etcd(self.store) and len(after) == 1:
            notes.append(f"the store moves from etcd to {self.config.server.store.backend}")
        return PlanStep("servers", f"{', '.join(before)} -> {', '.join(after)}", Method.RESTART, losses=losses, notes=notes)
