"""A host that is to be part of the cluster, before and after it has been reached."""

from collections.abc import Iterable
from dataclasses import dataclass

from moorings_core.kubernetes.api import version_skew
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.machines import NODE, SERVER, HostConfig

from .cluster_text import has_own_etcd
from .errors import Refused
from .host_facts import HostFacts
from .membership import RELEASES, Roster
from .ssh import Connection


@dataclass(frozen=True, slots=True)
class Target(HostConfig):
    """A listed host, or a machine of a pool."""

    pool: str = ""
    provider_id: str = ""

    @property
    def title(self) -> str:
        """What messages call it before its host name is known."""
        return self.name or self.address


@dataclass(slots=True, eq=False)
class Host:
    """addresses: its own in the cluster, IPv4 first, once preflight has chosen them."""

    target: Target
    connection: Connection
    facts: HostFacts
    addresses: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """Its name in the cluster."""
        membership = self.facts.membership
        return self.target.name or (membership.name if membership else self.facts.hostname.lower())

    @property
    def is_server(self) -> bool:
        """Whether it has that role."""
        return SERVER in self.target.roles

    @property
    def is_node(self) -> bool:
        """Whether it has that role."""
        return NODE in self.target.roles

    @property
    def is_installed(self) -> bool:
        """Whether a server or an agent has been ready on it. From then on only an upgrade changes its release."""
        return not self.facts.finished.keys().isdisjoint(("server", "agent"))

    @property
    def holds_store(self) -> bool:
        """Whether it has the cluster's keys, and a server has run on it or a backup was restored there."""
        return "server" in self.facts.data and (self.facts.store is not None or "server" in self.facts.finished)

    @property
    def runs_server(self) -> bool:
        """Whether it has a server that has been ready, and is not stopped."""
        return "server" in self.facts.finished and "server" in self.facts.active

    @property
    def has_server_parts(self) -> bool:
        """Whether it has a unit or data of a server or of etcd."""
        return not {"server", "etcd"}.isdisjoint((*self.facts.data, *self.facts.units))

    def units(self, config: ClusterConfig) -> list[str]:
        """Return what is to run on it: "etcd", "server", "agent"."""
        wanted = {"etcd": self.is_server and has_own_etcd(config), "server": self.is_server, "agent": self.is_node}
        return [role for role, is_wanted in wanted.items() if is_wanted]

    def server_address(self, config: ClusterConfig) -> str:
        """Return the address that it advertises as a server: that of the family of the first Service range."""
        is_ipv6 = ":" in config.services.cidrs[0]
        return next((address for address in self.addresses if (":" in address) == is_ipv6), "")

    def moorings(self, role: str) -> str:
        """Return the command that installs a role without changing its release."""
        return program((self.is_installed and self.facts.units.get(role)) or self.facts.current)


def program(release: str) -> str:
    """Return the path of `moorings` in a release."""
    return f"{RELEASES}/{release}/bin/moorings"


def require_supported(hosts: Iterable[Host], verb: str) -> None:
    """Raise Refused if the units of some hosts run a release that is too old. verb: that of `moorings cluster`."""
    if names := [host.name for host in hosts if any(_is_too_old(host.facts.units.get(role, "")) for role in ("server", "agent"))]:
        advice = f"run `moorings cluster {verb}` with moorings {version_skew.OLDEST_RUNNING} first"
        raise Refused(f"{version_skew.complaint(names)}: {advice}")


def _is_too_old(release: str) -> bool:
    """The name of a release begins with its version. A unit that was installed by hand has no such name."""
    return bool(release) and version_skew.is_too_old(release.partition("-")[0])


def by_name(hosts: Iterable[Host]) -> dict[str, Host]:
    """Return hosts by their names, in their order."""
    return {host.name: host for host in hosts}


def servers_of(hosts: Iterable[Host]) -> list[Host]:
    """Return the servers, in an order that does not depend on the file's."""
    return sorted((host for host in hosts if host.is_server), key=lambda host: host.name)


def newest_roster(hosts: Iterable[Host], uid: str) -> Roster:
    """Return the latest list of a cluster's servers. A host that was off has an older one."""
    memberships = [host.facts.membership for host in sorted(hosts, key=lambda host: not host.holds_store)]
    rosters = [membership.roster for membership in memberships if membership and membership.uid == uid]
    return max(rosters, key=lambda roster: roster.generation, default=Roster())
