"""The provisioning port: a cloud creates the network and the machines of a cluster, for `moorings cluster` and `moorings apply`.

An entry point of the group `moorings.provisioner`, named as the cloud backend is, names a module with the functions of
`ProvisionerBackend`. `moorings.provisioner.parameters` declares what `machines.parameters` takes.

A provisioner runs on the user's machine with the user's credentials. It knows nothing of SSH or of installing: a machine is a stock
image with sshd, a user who may use sudo without a password, and that user's public key. Names, the spread over zones and the choice of
machines to remove are the caller's.

All calls block, and those for different machines come from several threads at once. The process may be killed in any call, and the
call is then repeated by a process that has only the cluster file: so every resource carries the cluster's name and UID from the moment
it exists. Errors are MooringsError, with the cloud's reason and what to do.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Literal, Protocol, runtime_checkable

from .cluster import ClusterConfig
from .errors import MooringsError
from .findings import Finding
from .machines import PoolConfig

DEFAULT_USER = "moorings"
"""The user that is created on machines if the cluster file names none"""
ACCOUNT_RESTRICTED = "the cloud has restricted this account"
"""Part of an error that only the vendor can cure. `moorings check` stops waiting for a Service that has it in a condition"""
TRIAL_MARK = "acce97a9ce00"
"""The end of every trial's UID. All resources carry the UID, so any workstation can tell them from a user's cluster of that name"""


def is_trial(uid: str) -> bool:
    """Whether a cluster was created by `moorings cloud acceptance`."""
    return uid.endswith(TRIAL_MARK)


class ZoneExhausted(MooringsError):
    """The zone can't provide this machine now, and nothing of it is left there. Another zone may."""


class HostKeysUnavailable(MooringsError):
    """The cloud's API is throttled or has not answered, so `Provisioner.host_keys` is to be called again later."""


@dataclass(frozen=True, slots=True)
class ProvisioningContext:
    """The cluster that a provisioner works for. Its name is `config.name`; uid becomes the UID of the namespace kube-system.

    public_key: a line of authorized_keys for ssh_user; "" where no machine will be created (a dry run, or deletion).
    """

    config: ClusterConfig
    uid: str
    ssh_user: str = DEFAULT_USER
    public_key: str = ""


class MachineState(StrEnum):
    """Machines that are gone for good, such as EC2's terminated instances, are not listed at all."""

    STARTING = "starting"
    RUNNING = "running"
    STOPPED = "stopped"
    """or stopping, suspended, preempted"""
    DELETING = "deleting"


@dataclass(frozen=True, slots=True)
class Machine:
    """A machine of the cluster. name: also its Node's. roles: those of its pool when it was created, kept in its labels.

    external_address "": SSH and kubectl use the internal one, through the user's jump host or VPN.
    """

    name: str
    pool: str
    roles: tuple[str, ...]
    zone: str
    state: MachineState
    provider_id: str = ""
    internal_address: str = ""
    external_address: str = ""


@dataclass(frozen=True, slots=True)
class CloudResource:
    """Something in the cloud, for people to read. kind: in the cloud's words, e.g. "firewall rule"; detail: e.g. "100 GiB, us-east1-b"."""

    kind: str
    name: str
    detail: str = ""
    action: Literal["create", "update", "delete"] = field(default="create", compare=False)
    """In the result of `Provisioner.plan`: what would be done to it"""

    def __str__(self) -> str:
        return f"{self.kind} {self.name}" + (f" ({self.detail})" if self.detail else "")


@dataclass(frozen=True, slots=True)
class ClusterSettings:
    """What the running cluster must know of its infrastructure. Values in the user's file take precedence.

    cloud: defaults of `cloud.parameters`; storage: defaults of `parameters` in the entries of `storage` whose backend is this cloud.
    cloud_section: replaces the section `cloud`, for a cluster that is not to call the cloud that has created its machines.
    creator_only: names in `cloud.parameters` that servers don't get, such as the path of a key file on the user's machine.
    """

    cloud: Mapping[str, object] = field(default_factory=dict)
    storage: Mapping[str, object] = field(default_factory=dict)
    cloud_section: Mapping[str, object] | None = None
    creator_only: tuple[str, ...] = ()


class Provisioner(Protocol):
    """One cluster's infrastructure. It touches only what carries the cluster's UID, and refuses a foreign resource of the same name."""

    def plan(self) -> Sequence[CloudResource]:
        """Check the file against the cloud, and return what `ensure_infrastructure` would create or change. Changes nothing."""

    def ensure_infrastructure(self) -> ClusterSettings:
        """Create or correct all that machines need: network, firewall, identity. Changes nothing if it is as the file says."""

    def settings(self) -> ClusterSettings:
        """Return what `ensure_infrastructure` has returned. Changes nothing."""

    def default_zones(self) -> Sequence[str]:
        """Return the zones of a pool that names none: at least one, always in the same order."""

    def machines(self) -> Sequence[Machine]:
        """Return the cluster's machines in all zones, also those of pools that the file no longer has."""

    def create_machine(self, name: str, pool: PoolConfig, zone: str) -> Machine:
        """Return the machine once it runs and has its addresses. One that exists is taken, and started if it is stopped.

        The name of a deleted machine may be used again. Raises ZoneExhausted.
        """

    def host_keys(self, machine: Machine) -> Sequence[str]:
        """Return its public SSH host keys as "TYPE BASE64", from the cloud's API; none while it has not published them yet."""

    def delete_machine(self, machine: Machine) -> None:
        """Delete it with its boot disk, and return when it is gone. Data disks stay. It may be gone already."""

    def destroy(self, *, delete_disks: bool) -> None:
        """Delete what is left once the machines are gone: load balancers and routes that the cluster made, then the infrastructure.

        Data disks and their snapshots go only with delete_disks. `find_cluster` finds the UID until the last resource is gone.
        """

    def resources(self) -> Sequence[CloudResource]:
        """Return all that the cluster has in the cloud apart from machines; after `destroy`, that is what still costs money."""


@runtime_checkable
class AsksAccount(Protocol):
    """A provisioner that can tell in advance whether new machines are possible. `new` has the pool of each, so pools may repeat."""

    def ask_account(self, new: Sequence[PoolConfig]) -> Sequence[Finding]:
        """Return whether the account allows these machines and their infrastructure. What can't be asked is skipped. Changes nothing."""

    def billed(self, new: Sequence[PoolConfig]) -> Sequence[str]:
        """Return one entry, such as "machine e2-small", for each resource that they add to the bill. Changes nothing."""


@runtime_checkable
class EnablesApis(Protocol):
    """A provisioner whose account answers some questions only once its APIs are enabled."""

    def enable_apis(self) -> bool:
        """Do this first part of `ensure_infrastructure`, which costs nothing. Return whether it has changed anything."""


@runtime_checkable
class PacesHostKeys(Protocol):
    """A provisioner whose cloud limits how often host keys may be read."""

    host_key_seconds: float
    """The shortest pause between two calls of `host_keys` for one machine"""


@runtime_checkable
class ComparesMachines(Protocol):
    """A provisioner that can tell which machines are not what their pool would create now."""

    def deviations(self, pool: PoolConfig) -> Mapping[str, Sequence[str]]:
        """Return what the pool's machines have in place of its values, such as "the type e2-small", by their names. Changes nothing."""


@runtime_checkable
class ResizesMachines(Protocol):
    """A provisioner that can give a machine another type, while it keeps its disks and its internal address."""

    def can_resize(self, machine: Machine, pool: PoolConfig) -> bool:
        """Whether it differs from its pool in the type and in nothing else, and its boot disk fits the new one. Changes nothing."""

    def resize_machine(self, machine: Machine, pool: PoolConfig) -> None:
        """Shut it down unless it is stopped, and give it the pool's type. `create_machine` starts it again."""


@runtime_checkable
class AuthorizesKeys(Protocol):
    """A provisioner that can let another SSH key log in to a running machine."""

    keeps_keys: bool
    """False if a key expires within minutes, so that even a dry run may send one"""

    def authorize_key(self, machine: Machine, public_key: str) -> None:
        """Let a key, "TYPE BASE64", log in as the context's user. Other keys stay. It may take some seconds to have effect."""


@dataclass(frozen=True, slots=True)
class KeptDisks:
    """The UIDs of deleted clusters that have left disks or snapshots. named: they had this cluster's name; unnamed: they may have had."""

    named: Sequence[str] = ()
    unnamed: Sequence[str] = ()


@runtime_checkable
class FindsKeptDisks(Protocol):
    """A provisioner whose `find_cluster` does not count what `destroy` has kept."""

    def kept_disks(self) -> KeptDisks:
        """Return whose they are. The provisioner for such a UID lists and destroys them. Changes nothing."""


@dataclass(frozen=True, slots=True)
class TrialRules:
    """What the trial cluster of `moorings cloud acceptance` takes from the user's file."""

    shares_network: bool
    """Whether the file names a network in which other clusters may run"""
    excluded: tuple[str, ...]
    """The parameters of `cloud` with which it would disturb the user's cluster"""
    disk: tuple[str, ...]
    """The parameters of a storage class that a small disk keeps"""
    encryption: tuple[str, ...]
    """The parameters of a storage class that choose its encryption"""


@runtime_checkable
class SupportsTrials(Protocol):
    """A provisioner's backend on which `moorings cloud acceptance` can run."""

    def trial_rules(self, config: ClusterConfig, /) -> TrialRules:
        """Return the rules for a user's file. Pure."""


class ProvisionerBackend(Protocol):
    """What an entry point names."""

    def find_cluster(self, config: ClusterConfig, /) -> str:
        """Return the UID that the resources with this cluster's name carry, "" if there are none. Changes nothing.

        Data disks that an earlier `destroy` has kept may count, if they carry the name. Raises MooringsError if there are several UIDs.
        """

    def create(self, context: ProvisioningContext, /) -> Provisioner:
        """Return the provisioner. It touches nothing yet."""
