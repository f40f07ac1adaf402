"""The cluster file as typed, immutable values; `config` reads, checks and defaults it. Durations are seconds."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import ip_network
from typing import Any

from .links import LinkProperties
from .machines import MachinesConfig
from .simulation import SimulatedGroup, SimulationConfig
from .topology import MAIN_SWITCH, TopologyConfig

UNCROWDED_NODES = 16
"""A lab with more real nodes is crowded. Together they poll only as often as so many: polling takes an idle agent a hundredth of a core"""


@dataclass(frozen=True, slots=True)
class StoreConfig:
    """Which store keeps the objects; the rest goes to the backend."""

    backend: str = "sqlite"
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class AuditConfig:
    """What is recorded of requests, and where. policy: a file with an audit.k8s.io/v1 Policy, "": a default at level Metadata.

    directory "": below the server's data. max_size: bytes of a file before the next one is begun; keep: full files that are kept.
    """

    enabled: bool = True
    policy: str = ""
    directory: str = ""
    max_size: int = 100 << 20
    keep: int = 10


@dataclass(frozen=True, slots=True)
class BackupsConfig:
    """Scheduled backups. to: a directory or "s3://BUCKET/PREFIX", "" for none; every, max_age: seconds; endpoint: of an S3 not AWS'."""

    to: str = ""
    every: float = 3600
    keep: int = 48
    max_age: float = 30 * 86400
    endpoint: str = ""

    @property
    def scheme(self) -> str:
        """The scheme of `to`, "" for a directory."""
        return "" if self.to.startswith("/") else self.to.partition("://")[0]


@dataclass(frozen=True, slots=True)
class EncryptionConfig:
    """Which resources are stored encrypted, e.g. "secrets" or "tokens.example.org"; none: nothing is."""

    resources: tuple[str, ...] = ("secrets",)


@dataclass(frozen=True, slots=True)
class OidcConfig:
    """An OpenID Connect issuer whose tokens are believed. username_prefix None: the issuer and "#", or nothing for e-mail addresses."""

    issuer: str
    client_id: str
    username_claim: str = "sub"
    username_prefix: str | None = None
    groups_claim: str = ""
    groups_prefix: str = ""
    required_claims: Mapping[str, str] = field(default_factory=dict)
    signing_algorithms: tuple[str, ...] = ("RS256",)
    ca_file: str = ""


@dataclass(frozen=True, slots=True)
class PodSecurityConfig:
    """The Pod Security levels (privileged, baseline, restricted) of namespaces that have no labels of their own.

    enforce: pods beyond it are refused; warn, audit: they are reported. Namespaces that are exempt are not looked at.
    """

    enforce: str = "baseline"
    audit: str = "baseline"
    warn: str = "baseline"
    exempt_namespaces: tuple[str, ...] = ("kube-system",)


OPEN = PodSecurityConfig(enforce="privileged")
"""What holds in a lab, where every pod is its user's own: nothing is refused, and what would be elsewhere is reported"""


@dataclass(frozen=True, slots=True)
class ServerConfig:
    """What one server process runs: any of "api", "controllers", "scheduler"."""

    run: tuple[str, ...] = ("api", "controllers", "scheduler")
    port: int = 6443
    store: StoreConfig = field(default_factory=StoreConfig)
    oidc: tuple[OidcConfig, ...] = ()
    encryption: EncryptionConfig = field(default_factory=EncryptionConfig)
    audit: AuditConfig = field(default_factory=AuditConfig)
    pod_security: PodSecurityConfig = field(default_factory=PodSecurityConfig)
    backups: BackupsConfig = field(default_factory=BackupsConfig)
    scheduler: str | Mapping[str, Any] = ""
    """A KubeSchedulerConfiguration, or the path of one"""
    feature_gates: Mapping[str, bool] = field(default_factory=dict)
    certificate_names: tuple[str, ...] = ()
    """Further DNS names and addresses in the certificate of every server"""

    def has_gate(self, name: str) -> bool:
        """Whether a feature gate of `feature_gates.py` is on."""
        return self.feature_gates.get(name, False)


@dataclass(frozen=True, slots=True)
class NetworkConfig:
    """Pod addresses and how they are reached. mtu 0 means: found by looking at the node's link.

    allocate_node_cidrs: the controllers give each node a part of pod_cidrs; otherwise somebody else does, or nodes claim blocks.
    """

    backend: str = "vxlan"
    pod_cidrs: tuple[str, ...] = ("10.64.0.0/16",)
    node_prefix: int = 24
    allocate_node_cidrs: bool = True
    mtu: int = 0
    swap_to: tuple[str, ...] = ("vxlan", "routed")
    parameters: Mapping[str, Any] = field(default_factory=dict)

    @property
    def tunnel_port(self) -> int:
        """The UDP port that has to be open between nodes; 0 for a backend without a tunnel of ours."""
        parameter, default = {"vxlan": ("port", 8472), "wireguard": ("listenPort", 51820)}.get(self.backend, ("", 0))
        return int(self.parameters.get(parameter, default))


@dataclass(frozen=True, slots=True)
class DnsConfig:
    """Cluster DNS: the domain, and who answers the rest of the world: upstreams, else the servers in the node's file resolv_conf.

    resolv_conf is what pods with dnsPolicy Default get, too. "": /etc/resolv.conf, or systemd-resolved's file where that names its stub.
    allow_queries_from, allow_metrics_from: ranges outside of the cluster whose clients are served on the nodes' addresses, too.
    stub_domains: servers by domain. hosts: addresses by name. rewrites: targets by name. See `values.dns_patterns` for names.
    """

    backend: str = "builtin"
    domain: str = "cluster.local"
    upstreams: tuple[str, ...] = ()
    resolv_conf: str = ""
    allow_queries_from: tuple[str, ...] = ()
    allow_metrics_from: tuple[str, ...] = ()
    stub_domains: Mapping[str, tuple[str, ...]] = field(default_factory=dict, hash=False)
    hosts: Mapping[str, tuple[str, ...]] = field(default_factory=dict, hash=False)
    rewrites: Mapping[str, str] = field(default_factory=dict, hash=False)


@dataclass(frozen=True, slots=True)
class ServicesConfig:
    """Virtual addresses of Services and the proxy that serves them."""

    backend: str = "nftables"
    cidrs: tuple[str, ...] = ("10.96.0.0/16",)
    node_ports: tuple[int, int] = (30000, 32767)
    dns: DnsConfig = field(default_factory=DnsConfig)
    parameters: Mapping[str, Any] = field(default_factory=dict)

    @property
    def api_address(self) -> str:
        """The ClusterIP of the Service `kubernetes`."""
        return str(ip_network(self.cidrs[0])[1])


@dataclass(frozen=True, slots=True)
class StorageConfig:
    """One StorageClass with the backend that makes its volumes."""

    name: str = "local"
    backend: str = "image"
    default: bool = False
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class CloudConfig:
    """The cloud outside the cluster; parameters belong to the backend (for metal: `pools`, a list of address ranges)."""

    backend: str = "none"
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class GatewayConfig:
    """What serves Ingresses and the Gateway API."""

    backend: str = "none"
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class AddonConfig:
    """An addon: what runs beside the API server or on nodes and is no part of moorings."""

    name: str
    backend: str
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class RuntimeConfig:
    """The container runtime behind the agent."""

    backend: str = "cri"
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class ShutdownGroup:
    """The time that pods from a priority on have to end when their node shuts down."""

    priority: int = 0
    shutdown_grace_period_seconds: int = 0


EVICTION_HARD = {
    "memory.available": "100Mi",
    "nodefs.available": "10%",
    "nodefs.inodesFree": "5%",
    "imagefs.available": "15%",
    "imagefs.inodesFree": "5%",
}


@dataclass(frozen=True, slots=True)
class OvercommitConfig:
    """How a node reclaims what its pods request and don't use; times are seconds."""

    enabled: bool = False
    margin_percent: int = 25
    initial_delay: float = 300
    half_life: float = 600


@dataclass(frozen=True, slots=True)
class KubeletConfig:
    """How nodes look after logs, disk, memory and images, by the names of upstream's KubeletConfiguration.

    max_parallel_image_pulls, image_maximum_gc_age 0: no limit. registry_mirrors: URLs by the host that images name.
    endpoint_drain_timeout, which upstream lacks: the most seconds that a pod's stop signal waits for its Services' traffic to end.
    """

    container_log_max_size: int = 10 << 20
    container_log_max_files: int = 5
    eviction_hard: Mapping[str, str] = field(default_factory=EVICTION_HARD.copy)
    eviction_soft: Mapping[str, str] = field(default_factory=dict)
    eviction_soft_grace_period: Mapping[str, float] = field(default_factory=dict)
    eviction_minimum_reclaim: Mapping[str, str] = field(default_factory=dict)
    eviction_max_pod_grace_period: int = 0
    eviction_pressure_transition_period: float = 300
    image_gc_high_threshold_percent: int = 85
    image_gc_low_threshold_percent: int = 80
    image_minimum_gc_age: float = 120
    image_maximum_gc_age: float = 0
    shutdown_grace_period: int = 30
    shutdown_grace_period_critical_pods: int = 10
    shutdown_grace_period_by_pod_priority: tuple[ShutdownGroup, ...] = ()
    serialize_image_pulls: bool = False
    max_parallel_image_pulls: int = 0
    image_credential_provider_config: str = ""
    image_credential_provider_bin_dir: str = ""
    registry_mirrors: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    seccomp_default: bool = False
    endpoint_drain_timeout: float = 2
    overcommit: OvercommitConfig = OvercommitConfig()


@dataclass(frozen=True, slots=True)
class PublishedPort:
    """A port of the machine that leads to a port of a lab's node. node "": whichever node takes the connection."""

    host_port: int
    node_port: int
    protocol: str = "tcp"
    host_ip: str = "127.0.0.1"
    node: str = ""


@dataclass(frozen=True, slots=True)
class LabNode:
    """A node of a lab; cpu in cores (0: all), memory in bytes (0: all). roles: "server", "node"."""

    name: str
    roles: tuple[str, ...] = ("node",)
    cpu: float = 0
    memory: int = 0
    labels: Mapping[str, str] = field(default_factory=dict)
    ports: tuple[PublishedPort, ...] = ()
    switches: tuple[str, ...] = (MAIN_SWITCH,)
    """those of eth0, eth1 and so on"""
    link: LinkProperties = field(default_factory=LinkProperties)
    """of eth0"""
    disk: int = 0
    """bytes of its own disk; 0: its directory is on the machine's file system"""


@dataclass(frozen=True, slots=True)
class LabMount:
    """A directory, file or socket of the machine, and where a lab's nodes have it."""

    host_path: str
    node_path: str
    read_only: bool = False


@dataclass(frozen=True, slots=True)
class LabConfig:
    """Only for `moorings up`: the machines to make and the pace of their timers ("fast", "default"); the nodes that are simulated.

    subnet: the range from which a new lab takes a free /24. egress: "open", "closed", or "" where the file leaves it to the lab's maker.
    host_ports: the TCP ports of the machine's loopback that an open lab reaches.
    """

    profile: str = "fast"
    nodes: tuple[LabNode, ...] = ()
    simulated: tuple[SimulatedGroup, ...] = ()
    simulation: SimulationConfig = field(default_factory=SimulationConfig)
    subnet: str = ""
    egress: str = ""
    host_ports: tuple[int, ...] = (5000,)
    topology: TopologyConfig = field(default_factory=TopologyConfig)
    manifests: tuple[str, ...] = ()
    mounts: tuple[LabMount, ...] = ()
    images: tuple[str, ...] = ()

    @property
    def servers(self) -> tuple[str, ...]:
        """The names of the nodes with the role server."""
        return tuple(node.name for node in self.nodes if "server" in node.roles)

    @property
    def crowd(self) -> int:
        """How many real nodes share the machine; 1 outside of labs."""
        return max(sum("node" in each.roles for each in self.nodes), 1)

    @property
    def is_crowded(self) -> bool:
        """Whether nodes save memory and PIDs in ways that a host does not: PID 1 shares the zygote's pages, and pods share a shim."""
        return self.crowd > UNCROWDED_NODES

    @property
    def simulated_host_bits(self) -> int:
        """The size of a simulated node's pod range: room for twice its pods, since those that terminate still have addresses."""
        return max([8, *((2 * group.pods + 2).bit_length() for group in self.simulated)])


@dataclass(frozen=True, slots=True)
class Timing:
    """The timers that a profile sets, in seconds. The defaults are upstream's."""

    lease_duration: float = 40
    lease_renew: float = 10
    node_grace: float = 50
    eviction_toleration: int = 300
    crash_backoff: float = 10
    crash_backoff_max: float = 300
    image_backoff: float = 10
    image_backoff_max: float = 300
    volume_refresh: float = 60
    node_status: float = 10
    election: float = 15
    storage_look: float = 10
    polling: float = 1
    """The factor of the periods in which an agent polls its runtime and its kernel"""


FAST = Timing(4, 1, 4, 2, 1, 8, 1, 8, 1, 2, 3, 1)
"""The timers of a lab whose user waits for faults to show."""


@dataclass(frozen=True, slots=True)
class ClusterConfig:
    """The whole cluster file. `ClusterConfig()` is a working cluster."""

    name: str = "moorings"
    server: ServerConfig = field(default_factory=ServerConfig)
    network: NetworkConfig = field(default_factory=NetworkConfig)
    services: ServicesConfig = field(default_factory=ServicesConfig)
    storage: tuple[StorageConfig, ...] = (StorageConfig(default=True),)
    cloud: CloudConfig = field(default_factory=CloudConfig)
    runtime: RuntimeConfig = field(default_factory=RuntimeConfig)
    addons: tuple[AddonConfig, ...] = ()
    lab: LabConfig = field(default_factory=LabConfig)
    timing: Timing = field(default_factory=Timing)
    kubelet: KubeletConfig = field(default_factory=KubeletConfig)
    gateway: GatewayConfig = field(default_factory=GatewayConfig)
    machines: MachinesConfig = field(default_factory=MachinesConfig)

    @property
    def has_lab_ipv6(self) -> bool:
        """Whether a lab's devices have IPv6 addresses: it asks for them, or Services or pods have some."""
        return self.lab.topology.ipv6 or any(":" in cidr for cidr in (*self.services.cidrs, *self.network.pod_cidrs))
