"""The section `machines` of the cluster file describes the machines on which `moorings cluster create` installs a cluster."""

from collections.abc import Mapping
from dataclasses import dataclass, field

SERVER = "server"
NODE = "node"
MAX_NODE_NAME = 52
"""The longest node name that fits into a certificate's common name after "system:node:"."""
POOL_LABEL = "moorings.dev/pool"
"""Node label: the pool that the node's machine belongs to."""
SPOT_LABEL = "moorings.dev/spot"
"""Node label, "true": the cloud may take the machine away at any time."""


@dataclass(frozen=True, slots=True)
class SshConfig:
    """The SSH settings for reaching machines. An empty value leaves the choice to the user's SSH configuration."""

    user: str = ""
    port: int = 0
    identity_file: str = ""
    config_file: str = ""
    known_hosts_file: str = ""


@dataclass(frozen=True, slots=True)
class HostConfig:
    """A host that exists already.

    Attributes:
        address: The destination that is passed to `ssh`, which may be an alias.
        name: The node's name, or "" for the host name.
        node_ip: The addresses at which other hosts reach it.
        taints: The Node's taints, each as `KEY[=VALUE]:EFFECT`.
        ceph_disks: The paths of the block devices that it gives to the cluster's own Ceph.
    """

    address: str
    name: str = ""
    roles: tuple[str, ...] = (NODE,)
    node_ip: tuple[str, ...] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: tuple[str, ...] = ()
    ceph_disks: tuple[str, ...] = field(default=(), kw_only=True)


@dataclass(frozen=True, slots=True)
class PoolConfig:
    """Machines of one kind that the cloud creates. An empty type, zones, image or disk_size (bytes) takes the provisioner's default."""

    name: str
    roles: tuple[str, ...] = (NODE,)
    type: str = ""
    zones: tuple[str, ...] = ()
    count: int = 1
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: tuple[str, ...] = ()
    spot: bool = False
    image: str = ""
    disk_size: int = 0


@dataclass(frozen=True, slots=True)
class MachinesConfig:
    """The machines of a cluster, given either as hosts or as pools.

    Attributes:
        allow_from: The ranges that a cloud's firewall admits to SSH and the API.
        parameters: The provisioner's parameters.
        restic: The restic binaries on the user's machine, one for each architecture, that nodes get for backups of volumes.
    """

    ssh: SshConfig = field(default_factory=SshConfig)
    hosts: tuple[HostConfig, ...] = ()
    pools: tuple[PoolConfig, ...] = ()
    allow_from: tuple[str, ...] = ()
    parameters: Mapping[str, object] = field(default_factory=dict)
    restic: tuple[str, ...] = ()
