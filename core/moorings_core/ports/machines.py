"""The section `machines` of the cluster file: what `moorings cluster create` installs a cluster on."""

from collections.abc import Mapping
from dataclasses import dataclass, field

SERVER = "server"
NODE = "node"
MAX_NODE_NAME = 52
"""With "system:node:" it has to fit into the common name of a certificate"""
POOL_LABEL = "moorings.dev/pool"
"""Node label: the pool that the node's machine belongs to"""
SPOT_LABEL = "moorings.dev/spot"
"""Node label, "true": the cloud may take the machine away at any time"""


@dataclass(frozen=True, slots=True)
class SshConfig:
    """How machines are reached. An empty value leaves the choice to the user's SSH configuration."""

    user: str = ""
    port: int = 0
    identity_file: str = ""
    config_file: str = ""
    known_hosts_file: str = ""


@dataclass(frozen=True, slots=True)
class HostConfig:
    """A host that exists already. address: what `ssh` is given, so an alias works too. name "": its host name.

    node_ip: the addresses by which other hosts reach it. taints: written as KEY[=VALUE]:EFFECT.
    """

    address: str
    name: str = ""
    roles: tuple[str, ...] = (NODE,)
    node_ip: tuple[str, ...] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: tuple[str, ...] = ()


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
    """Either hosts or pools. allow_from: the ranges that a cloud's firewall admits to SSH and the API; parameters: the provisioner's.

    restic: files of the user's machine that nodes get for backups of volumes, one for each architecture.
    """

    ssh: SshConfig = field(default_factory=SshConfig)
    hosts: tuple[HostConfig, ...] = ()
    pools: tuple[PoolConfig, ...] = ()
    allow_from: tuple[str, ...] = ()
    parameters: Mapping[str, object] = field(default_factory=dict)
    restic: tuple[str, ...] = ()
