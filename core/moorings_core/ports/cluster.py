"""These immutable values represent the cluster file, which `config` reads, validates and defaults. Durations are in seconds."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import ip_network
from typing import Any

from .links import LinkProperties
from .machines import MachinesConfig
from .simulation import SimulatedGroup, SimulationConfig
from .topology import MAIN_SWITCH, TopologyConfig

UNCROWDED_NODES = 16
"""The most real nodes of an uncrowded lab. More nodes share the polling rate of this many, as it costs an idle agent 1 % of a core."""


@dataclass(frozen=True, slots=True)
class StoreConfig:
    """The backend that stores the API's objects, and its parameters."""

    backend: str = "sqlite"
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class AuditConfig:
    """The settings of the API's audit log.

    Attributes:
        policy: A file with an audit.k8s.io/v1 Policy, or "" for a default at the level Metadata.
        directory: Where the log is written, or "" for a place in the server's data directory.
        max_size: The size in bytes at which a new file is started.
        keep: The number of full files to keep.
    """

    enabled: bool = True
    policy: str = ""
    directory: str = ""
    max_size: int = 100 << 20
    keep: int = 10


@dataclass(frozen=True, slots=True)
class BackupsConfig:
    """The settings of scheduled backups.

    Attributes:
        to: A directory or a URL such as "s3://BUCKET/PREFIX", or "" for no backups.
        every: The seconds between backups.
        keep: The number of backups to keep.
        max_age: The seconds after which a backup is deleted.
        endpoint: The URL of an S3 service other than AWS.
        region: The S3 region that a command's `--region` names.
        ca_file: The authorities of the S3 service that a command's `--ca-file` names.
    """

    to: str = ""
    every: float = 3600
    keep: int = 48
    max_age: float = 30 * 86400
    endpoint: str = ""
    region: str = ""
    ca_file: str = ""

    @property
    def scheme(self) -> str:
        """The scheme of `to`, "" for a directory."""
        return "" if self.to.startswith("/") else self.to.partition("://")[0]


@dataclass(frozen=True, slots=True)
class ClusterBackupsConfig:
    """The schedule on which a cluster backs up its objects, its keys and the data of its volumes.

    Attributes:
        to: The repository, as a directory or "s3://BUCKET/PREFIX", or "" for no backups. See also `server_identity`.
        schedule: A cron expression.
        keep: The number of backups to keep.
        sample_percent: The part of the repository that each backup reads back. With any, it also restores and compares some files.
        live: Whether volumes are read without a snapshot or a pause.
        exclude: The namespaces and claims, as NAMESPACE/CLAIM, whose data is left out.
        endpoint: The URL of an S3 service other than AWS.
        password_file: A file on the user's machine with the repository's password, or "" for a generated one.
        server_identity: Whether the servers' identity in the cloud is used instead of keys. `to` may then be "gs://BUCKET/PREFIX",
            or "" for the cluster's own bucket.
    """

    to: str = ""
    schedule: str = "0 3 * * *"
    keep: int = 14
    sample_percent: int = 1
    live: bool = False
    exclude: tuple[str, ...] = ()
    endpoint: str = ""
    password_file: str = ""
    server_identity: bool = False


@dataclass(frozen=True, slots=True)
class EncryptionConfig:
    """The resources that are stored encrypted, such as "secrets" or "tokens.example.org". If there are none, nothing is encrypted."""

    resources: tuple[str, ...] = ("secrets",)


@dataclass(frozen=True, slots=True)
class OidcConfig:
    """An OpenID Connect issuer whose tokens the API accepts.

    Attributes:
        username_prefix: The prefix of user names. None means the issuer and "#", or no prefix for e-mail addresses.
    """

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

    Pods that exceed `enforce` are refused, and those that exceed `warn` or `audit` are reported. Exempt namespaces are not checked.
    """

    enforce: str = "baseline"
    audit: str = "baseline"
    warn: str = "baseline"
    exempt_namespaces: tuple[str, ...] = ("kube-system",)


OPEN = PodSecurityConfig(enforce="privileged")
"""The levels of a lab, whose user owns every pod. Pods that would be refused elsewhere are only reported."""


@dataclass(frozen=True, slots=True)
class ServerConfig:
    """The settings of a server process.

    Attributes:
        run: The parts that it runs, out of "api", "controllers" and "scheduler".
        scheduler: A KubeSchedulerConfiguration, or the path of one.
        certificate_names: Additional DNS names and addresses for every server's certificate.
        address: An address on the servers' link at which one ready server answers, or "".
    """

    run: tuple[str, ...] = ("api", "controllers", "scheduler")
    port: int = 6443
    store: StoreConfig = field(default_factory=StoreConfig)
    oidc: tuple[OidcConfig, ...] = ()
    encryption: EncryptionConfig = field(default_factory=EncryptionConfig)
    audit: AuditConfig = field(default_factory=AuditConfig)
    pod_security: PodSecurityConfig = field(default_factory=PodSecurityConfig)
    backups: BackupsConfig = field(default_factory=BackupsConfig)
    scheduler: str | Mapping[str, Any] = ""
    feature_gates: Mapping[str, bool] = field(default_factory=dict)
    certificate_names: tuple[str, ...] = ()
    cluster_backups: ClusterBackupsConfig = field(default_factory=ClusterBackupsConfig)
    address: str = ""

    def has_gate(self, name: str) -> bool:
        """Whether a feature gate of `feature_gates.py` is on."""
        return self.feature_gates.get(name, False)


@dataclass(frozen=True, slots=True)
class NetworkConfig:
    """The settings of the pod network.

    Attributes:
        node_prefix: The prefix length of each node's range.
        allocate_node_cidrs: Whether the controllers divide `pod_cidrs` among nodes. If not, another program does, or nodes claim blocks.
        mtu: The pods' MTU, or 0 to derive it from the node's link.
        swap_to: The backends whose overhead a derived MTU leaves room for.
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
    """The settings of cluster DNS. See `values.dns_patterns` for the syntax of names.

    Attributes:
        upstreams: The servers for names outside `domain`. If empty, those in `resolv_conf` are used.
        resolv_conf: A file on the node, which pods with the dnsPolicy Default also get. "" means /etc/resolv.conf, or systemd-resolved's
            own file if the former names its stub.
        allow_queries_from: Ranges outside the cluster that may also send queries to the nodes' addresses.
        allow_metrics_from: Ranges outside the cluster that may also read metrics there.
        stub_domains: The servers to ask, by domain.
        hosts: Fixed addresses, by name.
        rewrites: The name to look up instead, by name.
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
    """The settings of Services' virtual addresses, and of the proxy that serves them."""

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
    """The cloud backend and its parameters, such as metal's `pools`, a list of address ranges."""

    backend: str = "none"
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class GatewayConfig:
    """The backend that serves Ingresses and the Gateway API, and its parameters."""

    backend: str = "none"
    parameters: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class AddonConfig:
    """An addon, which runs beside the API server or on nodes but is not part of moorings."""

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
    """The time that pods of at least a given priority get to stop when their node shuts down."""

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
    """The settings by which a node reclaims resources that its pods request but don't use. Times are in seconds."""

    enabled: bool = False
    margin_percent: int = 25
    initial_delay: float = 300
    half_life: float = 600


@dataclass(frozen=True, slots=True)
class KubeletConfig:
    """The nodes' settings for logs, disk, memory and images, named as in upstream's KubeletConfiguration.

    Attributes:
        image_maximum_gc_age: The seconds that an unused image is kept, or 0 for no limit.
        max_parallel_image_pulls: The number of simultaneous pulls, or 0 for no limit.
        registry_mirrors: The mirrors' URLs, by the registry host in an image's name.
        endpoint_drain_timeout: The most seconds that a pod's stop signal waits for its Services' traffic to end. Upstream lacks this.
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
    """A port of the machine that is forwarded to a lab's node. If `node` is empty, any node may take the connection."""

    host_port: int
    node_port: int
    protocol: str = "tcp"
    host_ip: str = "127.0.0.1"
    node: str = ""


@dataclass(frozen=True, slots=True)
class LabNode:
    """A node of a lab.

    Attributes:
        roles: "server", "node" or both.
        cpu: Its limit in cores, or 0 for no limit.
        memory: Its limit in bytes, or 0 for no limit.
        switches: The switches that eth0, eth1 and so on are attached to.
        link: The properties of eth0's link.
        disk: The size of its own disk in bytes, or 0 to keep its directory on the machine's file system.
    """

    name: str
    roles: tuple[str, ...] = ("node",)
    cpu: float = 0
    memory: int = 0
    labels: Mapping[str, str] = field(default_factory=dict)
    ports: tuple[PublishedPort, ...] = ()
    switches: tuple[str, ...] = (MAIN_SWITCH,)
    link: LinkProperties = field(default_factory=LinkProperties)
    disk: int = 0


@dataclass(frozen=True, slots=True)
class LabMount:
    """A directory, file or socket of the machine, and where a lab's nodes have it."""

    host_path: str
    node_path: str
    read_only: bool = False


@dataclass(frozen=True, slots=True)
class LabKubernetes:
    """Which Kubernetes a lab runs.

    Attributes:
        upstream: A release of upstream's, such as "1.34" or "1.34.3"; "" for moorings' own core.
        source: Where its programs come from: a URL, "conda-forge" or a directory; "" for the default.
        flags: More flags of its programs, by program and without dashes.
        kube_proxy: Whether a new lab deploys kube-proxy.
        core_dns: Whether a new lab deploys CoreDNS.
        backends: Whether moorings' backends run. Without them, the user installs a pod network.
    """

    upstream: str = ""
    source: str = ""
    flags: Mapping[str, Mapping[str, str]] = field(default_factory=dict, hash=False)
    kube_proxy: bool = False
    core_dns: bool = False
    backends: bool = True


@dataclass(frozen=True, slots=True)
class LabConfig:
    """The settings of a lab, with its real and simulated nodes. They apply only to `moorings up`.

    Attributes:
        profile: The pace of the timers, "fast" or "default".
        subnet: The range from which a new lab takes a free /24.
        egress: "open", "closed", or "" to leave the choice to whoever creates the lab.
        host_ports: The TCP ports on the machine's loopback that an open lab can reach.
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
    kubernetes: LabKubernetes = field(default_factory=LabKubernetes)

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
    """The multiplier of the intervals at which an agent polls its runtime and its kernel."""


FAST = Timing(4, 1, 4, 2, 1, 8, 1, 8, 1, 2, 3, 1)
"""The short timers of a lab, with which the effects of a fault show quickly."""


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
