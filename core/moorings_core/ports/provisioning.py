"""The provisioning port creates a cluster's network and machines in a cloud, for `moorings cluster` and `moorings apply`.

A backend of the port `provisioner`, named as the cloud backend is, is a module with the functions of
`ProvisionerBackend`. Its declaration says what `machines.parameters` takes.

A provisioner runs on the user's machine with the user's credentials. It knows nothing of SSH or of installing: a machine is a stock
image with sshd, a user who may use sudo without a password, and that user's public key. Names, the spread over zones and the choice of
machines to remove are the caller's.

All calls block, and those for different machines come from several threads at once. The process may be killed in any call, and the
call is then repeated by a process that has only the cluster file: so every resource carries the cluster's name and UID from the moment
it exists. Errors are MooringsError, with the cloud's reason and what to do.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Literal, Protocol, runtime_checkable

from .backend import Unsupported
from .buckets import Buckets
from .cluster import ClusterConfig
from .errors import MooringsError
from .findings import Finding
from .machines import PoolConfig

DEFAULT_USER = "moorings"
"""The user that is created on machines if the cluster file names none."""
ACCOUNT_RESTRICTED = "the cloud has restricted this account"
"""Part of an error that only the vendor can cure. `moorings check` stops waiting for a Service that has it in a condition."""
TRIAL_MARK = "acce97a9ce00"
"""The suffix of every trial cluster's UID, by which any workstation can tell its resources from a user's cluster of the same name."""


def is_trial(uid: str) -> bool:
    """Whether a cluster was created by `moorings cloud acceptance`."""
    return uid.endswith(TRIAL_MARK)


class ZoneExhausted(MooringsError):
    """The zone can't provide this machine now, and nothing of it is left there. Another zone may."""


class HostKeysUnavailable(MooringsError):
    """The cloud's API is throttled or has not answered, so `Provisioner.host_keys` is to be called again later."""


@dataclass(frozen=True, slots=True)
class ProvisioningContext:
    """The cluster that a provisioner works for.

    Attributes:
        config: The cluster file, which includes the cluster's name.
        uid: The cluster's UID, which becomes that of the namespace kube-system.
        ssh_user: The user to create on machines.
        public_key: A line of authorized_keys for `ssh_user`, or "" if no machine will be created, as in a dry run or a deletion.
    """

    config: ClusterConfig
    uid: str
    ssh_user: str = DEFAULT_USER
    public_key: str = ""


class MachineState(StrEnum):
    """The state of a machine. Machines that are gone for good, such as EC2's terminated instances, are not listed at all."""

    STARTING = "starting"
    """The machine is being created or started."""
    RUNNING = "running"
    """The machine has started."""
    STOPPED = "stopped"
    """The machine is stopped, stopping, suspended or preempted."""
    DELETING = "deleting"
    """The machine is being deleted."""


@dataclass(frozen=True, slots=True)
class Machine:
    """A machine of the cluster.

    Attributes:
        name: The name of both the machine and its Node.
        pool: The name of its pool.
        roles: The roles that its pool had when it was created, which are kept in its labels.
        zone: The zone that it runs in.
        state: Its current state.
        provider_id: Its Node's `spec.providerID`.
        internal_address: Its address in the cluster's network.
        external_address: Its public address. If empty, SSH and kubectl use the internal one, through the user's jump host or VPN.
        type: Its present type, as a pool would name it. Without one, a resize that fails can't be undone.
    """

    name: str
    pool: str
    roles: tuple[str, ...]
    zone: str
    state: MachineState
    provider_id: str = ""
    internal_address: str = ""
    external_address: str = ""
    type: str = field(default="", compare=False)


@dataclass(frozen=True, slots=True)
class CloudResource:
    """A description of a cloud resource, for people to read.

    Attributes:
        kind: The cloud's term for it, such as "firewall rule".
        name: Its name in the cloud.
        detail: Further facts, such as "100 GiB, us-east1-b".
        action: What would be done to it, in the result of `Provisioner.plan`.
    """

    kind: str
    name: str
    detail: str = ""
    action: Literal["create", "update", "delete"] = field(default="create", compare=False)

    def __str__(self) -> str:
        return f"{self.kind} {self.name}" + (f" ({self.detail})" if self.detail else "")


@dataclass(frozen=True, slots=True)
class ClusterSettings:
    """The settings that tell a running cluster about its infrastructure. Values in the user's file take precedence.

    Attributes:
        cloud: Defaults for `cloud.parameters`.
        storage: Defaults for `parameters` in the entries of `storage` whose backend is this cloud.
        cloud_section: A replacement for the section `cloud`, for a cluster that must not call the cloud that created its machines.
        creator_only: The names in `cloud.parameters` that servers don't get, such as the path of a key file on the user's machine.
    """

    cloud: Mapping[str, object] = field(default_factory=dict)
    storage: Mapping[str, object] = field(default_factory=dict)
    cloud_section: Mapping[str, object] | None = None
    creator_only: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class KeptDisks:
    """The UIDs of deleted clusters that have left disks or snapshots.

    Attributes:
        named: The clusters that had this cluster's name.
        unnamed: The clusters that may have had it.
    """

    named: Sequence[str] = ()
    unnamed: Sequence[str] = ()


class Provisioner(ABC):
    """The interface for managing one cluster's infrastructure.

    It touches only resources that carry the cluster's UID, and refuses a foreign resource of the same name. The abstract methods
    are required. In the others, `new` lists each machine's pool, so pools may repeat.

    Attributes:
        host_key_seconds: The shortest pause between two calls of `host_keys` for one machine.
        keeps_keys: Whether the keys of `authorize_key` last. If not, they expire within minutes, so even a dry run may send one.
    """

    host_key_seconds: float = 0.0
    keeps_keys: bool = False

    @abstractmethod
    def plan(self) -> Sequence[CloudResource]:
        """Check the file against the cloud, and return what `ensure_infrastructure` would create or change. Changes nothing."""

    @abstractmethod
    def ensure_infrastructure(self) -> ClusterSettings:
        """Create or correct the network, firewall and identity that machines need. Whatever matches the cluster file stays unchanged."""

    @abstractmethod
    def settings(self) -> ClusterSettings:
        """Return the same settings as `ensure_infrastructure`, without changing anything."""

    @abstractmethod
    def default_zones(self) -> Sequence[str]:
        """Return the zones of a pool that names none: at least one, always in the same order."""

    @abstractmethod
    def machines(self) -> Sequence[Machine]:
        """Return the cluster's machines in all zones, also those of pools that the file no longer has."""

    @abstractmethod
    def create_machine(self, name: str, pool: PoolConfig, zone: str) -> Machine:
        """Create a machine, and return it once it runs and has its addresses.

        An existing machine of that name is reused, and started if it is stopped. The name of a deleted machine may be used again.

        Args:
            name: The machine's name.
            pool: The configuration of the machine's pool.
            zone: The zone to create it in.

        Raises:
            ZoneExhausted: The zone can't provide the machine now.
        """

    @abstractmethod
    def host_keys(self, machine: Machine) -> Sequence[str]:
        """Return a machine's public SSH host keys as "TYPE BASE64" from the cloud's API, or none until it has published them.

        Raises:
            HostKeysUnavailable: The API is throttled or has not answered.
        """

    @abstractmethod
    def delete_machine(self, machine: Machine) -> None:
        """Delete a machine and its boot disk if they still exist, and wait until they are gone. Data disks are kept."""

    @abstractmethod
    def destroy(self, *, delete_disks: bool) -> None:
        """Delete the cluster's load balancers and routes, and then its infrastructure. The machines are gone by then.

        `find_cluster` must find the UID until the last resource is gone.

        Args:
            delete_disks: Whether to delete data disks and their snapshots too.
        """

    @abstractmethod
    def resources(self) -> Sequence[CloudResource]:
        """Return all that the cluster has in the cloud apart from machines; after `destroy`, that is what still costs money."""

    def ask_account(self, new: Sequence[PoolConfig]) -> Sequence[Finding]:
        """Return whether the account allows these machines and their infrastructure. A query that fails is skipped. Changes nothing."""
        return ()

    def billed(self, new: Sequence[PoolConfig]) -> Sequence[str]:
        """Return an entry, such as "machine e2-small", for each resource that the new machines add to the bill. Changes nothing."""
        return ()

    def ask_exchange(self, new: Sequence[PoolConfig], freed: Sequence[Machine]) -> Sequence[Finding]:
        """Return whether the account allows some machines in place of others. A query that fails is skipped. Changes nothing.

        Args:
            new: The pool of each new machine. One that is resized is both new and freed.
            freed: The existing machines that no longer count by then.
        """
        return ()

    def unreachable_zones(self) -> Sequence[str]:
        """Return the zones that the last call of `machines` has left out, as the cloud can't list them. `destroy` fails meanwhile."""
        return ()

    def delete_billed(self, *, delete_disks: bool) -> None:
        """Delete the part of `destroy` that costs money, even if machines remain. After a failure, go on and raise it at the end.

        `find_cluster` must still find the UID.

        Args:
            delete_disks: Whether to delete data disks and their snapshots too.
        """

    def keep_host_keys(self, machine: Machine, keys: Sequence[str]) -> None:
        """Have `host_keys` return one of these keys from now on, on any workstation, if the cloud would forget them.

        Args:
            machine: An existing machine of this cluster.
            keys: Its public host keys as "TYPE BASE64", with which a login has succeeded.
        """

    def enable_apis(self) -> bool:
        """Enable the APIs, and return whether that changed anything. This is the first part of `ensure_infrastructure`, and is free."""
        return False

    def deviations(self, pool: PoolConfig) -> Mapping[str, Sequence[str]]:
        """Return how each of a pool's machines differs from it, such as "the type e2-small", by machine name. Changes nothing."""
        return {}

    def can_resize(self, machine: Machine, pool: PoolConfig) -> bool:
        """Return whether a machine differs from its pool only in type, and its boot disk suits the new type. Changes nothing.

        Args:
            machine: An existing machine of this cluster.
            pool: The configuration of the machine's pool.
        """
        return False

    def resize_machine(self, machine: Machine, pool: PoolConfig) -> None:
        """Stop a machine if necessary, and give it the pool's type. `create_machine` starts it again.

        The machine keeps its disks and its internal address.

        Args:
            machine: An existing machine of this cluster.
            pool: The configuration of the machine's pool.
        """
        raise Unsupported("this cloud can't resize machines")

    def authorize_key(self, machine: Machine, public_key: str) -> None:
        """Let a key, "TYPE BASE64", log in as the context's user. Other keys stay. It may take some seconds to have effect.

        Args:
            machine: An existing machine of this cluster.
            public_key: The SSH public key.
        """
        raise Unsupported("this cloud can't add keys to a machine")

    def kept_disks(self) -> KeptDisks:
        """Return the clusters that have left disks which `find_cluster` does not count. Changes nothing.

        A provisioner for such a UID can list and destroy them.
        """
        return KeptDisks()

    def buckets(self) -> Buckets | None:
        """Return what manages the cloud's object storage, without calling the cloud. With that, `buckets.PARAMETER` is a parameter."""
        return None


@dataclass(frozen=True, slots=True)
class TrialRules:
    """The rules for deriving the trial cluster of `moorings cloud acceptance` from the user's cluster file."""

    shares_network: bool
    """Whether the file names a network in which other clusters may run."""
    excluded: tuple[str, ...]
    """The parameters of `cloud` with which the trial would disturb the user's cluster."""
    disk: tuple[str, ...]
    """The parameters of a storage class that a small disk keeps."""
    encryption: tuple[str, ...]
    """The parameters of a storage class that choose its encryption."""


@runtime_checkable
class SupportsTrials(Protocol):
    """A provisioner's backend on which `moorings cloud acceptance` can run."""

    def trial_rules(self, config: ClusterConfig, /) -> TrialRules:
        """Return the rules for a user's cluster file, without any I/O."""


class ProvisionerBackend(Protocol):
    """The module that implements a backend of the port `provisioner`."""

    def find_cluster(self, config: ClusterConfig, /) -> str:
        """Return the UID on the resources with this cluster's name, or "" if there are none. Changes nothing.

        Data disks that an earlier `destroy` has kept may count, if they carry the name.

        Raises:
            MooringsError: The resources carry several UIDs.
        """

    def create(self, context: ProvisioningContext, /) -> Provisioner:
        """Return the provisioner for a cluster, without touching the cloud."""
