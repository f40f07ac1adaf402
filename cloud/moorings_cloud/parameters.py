"""`cloud.parameters` of the cloud backends."""

from __future__ import annotations

import re
from collections.abc import Mapping
from ipaddress import IPv4Network
from typing import Any

from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import LABELS, TEXT, TEXTS, shaped
from moorings_core.network.bird.parameters import BGP, BIRD
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Capability, Check, Declaration, Parameter, always
from moorings_core.ports.shapes import Either, Field, Flag, ListOf, Number, Record, Whole, Words

from . import metal_annotations

AWS_SDK = Need("aws", python_module="boto3", extra="aws", roles=("server",))
GCE_SDK = Need("gce", python_module="google.cloud.compute_v1", extra="gce", roles=("server",))
LIBVIRT_BINDING = Need(
    "libvirt",
    packages=["python3-libvirt"],
    roles=("server", "node"),
    python_module="libvirt",
    extra="libvirt",
    build_packages=["gcc", "libvirt-dev", "pkg-config", "python3-dev"],
    in_image=False,
)
"""It has no wheel, so hosts get their distribution's package"""
S3 = Declaration(meaning="backups in a bucket of S3", needs=[AWS_SDK], implementation="moorings_cloud.aws.backups")
GCS = Declaration(meaning="backups in a bucket of Cloud Storage", needs=[GCE_SDK], implementation="moorings_cloud.gce.backups")
BACKUP_BUCKET = Parameter(
    "backupBucket",
    parameter_types.TRUE_OR_FALSE,
    "whether the store is backed up to a bucket that is created for it, unless `server.backups.to` is set",
    "for a new cluster, if your rights allow it",
    parameter_types.flag,
)
POOL = Record(
    (
        Field("name", TEXT, "the name by which Services ask for the pool", "pool-INDEX"),
        Field("addresses", TEXTS, 'ranges, or "first-last"', required=True),
        Field("autoAssign", Flag(), "Services that name no pool may get its addresses", "true"),
        Field("avoidBuggyIPs", Flag(), "leave out addresses that end in .0 or .255", "false"),
    )
)
ANNOUNCEMENT = Record(
    (
        *BGP.fields,
        Field("communities", TEXTS, "the routes' communities, such as 64512:100"),
        Field("localPref", Whole(0, (1 << 32) - 1), "the routes' local preference"),
    )
)


@shaped(ListOf(Either((TEXT, POOL))))
def _pools(value: Any) -> str:
    from .metal.pools import PoolError, parse_pools

    try:
        parse_pools({"pools": value})
    except PoolError as error:
        return str(error).removeprefix("cloud.parameters.pools").removeprefix(": ")
    return ""


@shaped(TEXTS)
def _egress_addresses(value: Any) -> str:
    from .metal.pools import PoolError, parse_ranges

    try:
        parse_ranges("", value)
    except PoolError as error:
        return str(error).removeprefix(": ")
    return ""


@shaped(LABELS)
def _labels(value: Any) -> str:
    is_valid = isinstance(value, Mapping) and all(isinstance(text, str) for pair in value.items() for text in pair)
    return "" if is_valid else f'expected labels with strings as values, such as {{egress: "true"}}, got {value!r}'


@shaped(ANNOUNCEMENT)
def _bgp(value: Any) -> str:
    from moorings_core.ports.network import NetworkError

    from .metal.bgp import parse

    try:
        parse({"bgp": value})
    except NetworkError as error:
        return str(error).removeprefix("cloud.parameters.bgp").removeprefix(": ")
    return ""


def _metal_capabilities(parameters: Mapping[str, Any]) -> set[Capability]:
    """Load balancers need addresses: from `pools`, or from MetalLB's IPAddressPools."""
    offered = set()
    if parameters.get("pools") or parameters.get("metallb"):
        offered.add(Capability.LOAD_BALANCERS)
    if parameters.get("egressAddresses"):
        offered.add(Capability.EGRESS_ADDRESSES)
    return offered


def _vendor_capabilities(parameters: Mapping[str, Any]) -> set[Capability]:
    if parameters.get("routes", "auto") in (None, False, "none"):
        return {Capability.LOAD_BALANCERS}
    return {Capability.LOAD_BALANCERS, Capability.ROUTES}


NONE = Declaration(meaning="no cloud provider", capabilities=always(), implementation="moorings_cloud.none")
METAL = Declaration(
    (
        Parameter(
            "pools",
            'list of ranges, "first-last", or {name, addresses, autoAssign, avoidBuggyIPs}',
            "addresses for LoadBalancer Services",
            "",
            _pools,
        ),
        Parameter(
            "bgp",
            "{asn, nodeASNs, communities, localPref, peers: [{address, asn, password, hold, bfd, ebgpMultihop, nodeSelector}]}",
            "routers that learn the addresses from bird2",
            "",
            _bgp,
        ),
        Parameter(
            "layer2", parameter_types.TRUE_OR_FALSE, "nodes answer for the addresses on their own links", "true", parameter_types.flag
        ),
        Parameter("metallb", parameter_types.TRUE_OR_FALSE, "serve MetalLB's kinds (metallb.io)", "false", parameter_types.flag),
        Parameter(
            "egressAddresses",
            'list of ranges or "first-last"',
            "egress addresses of namespaces that nodes announce and fail over; they must be in a subnet of the nodes and in no pool",
            "",
            _egress_addresses,
        ),
        Parameter("egressNodeSelector", "labels", "only nodes with these labels hold egress addresses", "all nodes", _labels),
    ),
    meaning="addresses for LoadBalancer Services, announced by ARP, neighbour discovery and BGP",
    capabilities=_metal_capabilities,
    needs=[BIRD],
    address_pools="pools",
    egress_ranges="egressAddresses",
    election_leases="metal-",
    forecast="moorings_cloud.metal.forecast:forecast",
    node_needs="moorings_cloud.metal.forecast:node_needs",
    address_annotations=(*metal_annotations.ADDRESSES, *metal_annotations.POOL),
    implementation="moorings_cloud.metal",
)


@shaped(Either((Flag(), Words(("auto", "prefixes", "none")))))
def _aws_routes(value: Any) -> str:
    return "" if isinstance(value, bool) else parameter_types.one_of("auto", "prefixes", "none")(value)


@shaped(TEXTS)
def _list(value: Any) -> str:
    return "" if isinstance(value, list) else f"expected a list, got {value!r}"


AWS_ANNOTATION = "service.beta.kubernetes.io/aws-load-balancer-"
AWS = Declaration(
    (
        Parameter("region", "text", "the region, such as eu-west-1", "the region of the environment or the profile", parameter_types.text),
        Parameter("vpc", "text", "the VPC's id", "the VPC of the subnets with the cluster's tag", parameter_types.text),
        Parameter("subnets", "list of ids or names", "subnets for load balancers, one per zone", "found by tags", _list),
        Parameter("clusterName", "text", "NAME in the tags kubernetes.io/cluster/NAME", "the cluster's name", parameter_types.text),
        Parameter(
            "loadBalancerClass",
            "text",
            "the class of Services to handle, in addition to Services without a class",
            "service.k8s.aws/nlb",
            shape=TEXT,
        ),
        Parameter(
            "tags",
            "mapping",
            "tags for all resources that are created for Services",
            "",
            parameter_types.mapping,
            shape=Record(others=TEXT),
        ),
        Parameter(
            "routes",
            "auto, true, prefixes or none",
            "how the VPC reaches pods: by route tables, or by prefixes of interfaces",
            "auto",
            _aws_routes,
        ),
        Parameter("endpoint", "URL", "the URL of the API, such as a private endpoint", "AWS' own", parameter_types.text),
    ),
    meaning="network load balancers, nodes and routes of AWS",
    capabilities=_vendor_capabilities,
    needs=[AWS_SDK],
    located_by=("region",),
    leaves_routes=True,
    address_annotations=[f"{AWS_ANNOTATION}{name}" for name in ("name", "scheme", "internal", "eip-allocations")],
    initializes_nodes=True,
    implementation="moorings_cloud.aws",
)


def _ipv4_range(longest: int, example: str) -> Check:
    """Return a check for ranges from /16 to a prefix length."""

    @shaped(TEXT)
    def check(value: Any) -> str:
        try:
            valid = 16 <= IPv4Network(str(value)).prefixlen <= longest
        except ValueError:
            valid = False
        return "" if valid else f"expected an IPv4 range from /16 to /{longest}, such as {example}, got {value!r}"

    return check


AWS_VPC_RANGE = "172.20.0.0/16"
AWS_MACHINES = Declaration(
    (
        Parameter("vpcRange", "IPv4 range", "the address range for machines in a new VPC", AWS_VPC_RANGE, _ipv4_range(25, AWS_VPC_RANGE)),
        Parameter("subnets", "list of ids or names", "the machines' subnets in an existing VPC, one per zone", "its public subnets", _list),
        BACKUP_BUCKET,
        Parameter(
            "externalAddresses",
            parameter_types.TRUE_OR_FALSE,
            "whether machines have public addresses; without them they need an existing VPC with NAT",
            "true",
            parameter_types.flag,
        ),
        Parameter("instanceProfile", "name", "an existing instance profile for servers", "one is created", parameter_types.text),
    ),
    meaning="the VPC, role and instances of a cluster on AWS",
    implementation="moorings_cloud.aws.provisioning",
)


def _matches(kind: str, pattern: str) -> Check:
    """Return a check for texts that match a pattern as a whole."""

    @shaped(TEXT)
    def check(value: Any) -> str:
        return "" if re.fullmatch(pattern, str(value)) else f"expected {kind}, got {value!r}"

    return check


@shaped(Either((Flag(), Words(("auto", "alias", "none")))))
def _gce_routes(value: Any) -> str:
    return "" if isinstance(value, bool) else parameter_types.one_of("auto", "alias", "none")(value)


@shaped(TEXTS)
def _gce_tags(value: Any) -> str:
    valid = isinstance(value, list) and all(re.fullmatch(GCE_NAME, str(each)) for each in value)
    return "" if valid else f"expected a list of network tags such as [nodes], got {value!r}"


@shaped(Number())
def _rate(value: Any) -> str:
    valid = isinstance(value, int | float) and not isinstance(value, bool) and value > 0
    return "" if valid else f"expected a number above 0, got {value!r}"


GCE_NAME = r"[a-z]([-a-z0-9]{0,61}[a-z0-9])?"
GCE_PROJECT = r"([a-z0-9.-]+:)?[a-z][-a-z0-9]{4,28}[a-z0-9]"
GCE_NETWORK = rf"{GCE_NAME}|projects/{GCE_PROJECT}/global/networks/{GCE_NAME}"
GCE = Declaration(
    (
        Parameter("project", "ID of a project", "the project of the machines", "", _matches("the ID of a project", GCE_PROJECT), True),
        Parameter("region", "name", "the region of the machines, e.g. europe-west4", "", _matches("a region", r"[a-z]+-[a-z]+\d+"), True),
        Parameter(
            "network",
            "name, or projects/PROJECT/global/networks/NAME",
            "the machines' network; use the full path for a shared VPC",
            "default",
            _matches("the name of a network, or projects/PROJECT/global/networks/NAME", GCE_NETWORK),
        ),
        Parameter(
            "subnetwork", "name", "the subnet for the addresses of internal load balancers", "the only one", _matches("a name", GCE_NAME)
        ),
        Parameter(
            "firewalls",
            parameter_types.TRUE_OR_FALSE,
            "whether moorings creates firewall rules; if not, create them yourself, as in a shared VPC that others manage",
            "true",
            parameter_types.flag,
        ),
        Parameter(
            "nodeTags", "list of network tags", "the machines to which firewall rules apply", "all machines in the network", _gce_tags
        ),
        Parameter(
            "routes",
            "auto, true, alias or none",
            "how the network reaches pods: by routes, or by alias ranges where podRange is given",
            "auto where the pod network is `underlay` with `outside`",
            _gce_routes,
        ),
        Parameter("podRange", "name", "a secondary range that only this cluster's pods use", "", _matches("the name of a range", GCE_NAME)),
        Parameter(
            "credentialsFile",
            parameter_types.PATH,
            "credentials of a service account",
            "application default credentials",
            parameter_types.text,
        ),
        Parameter("callsPerSecond", "number", "the maximum number of API calls per second", "20", _rate),
        Parameter(
            "endpoint", "URL", "the URL of the API, such as a private endpoint", "Google's own", _matches("a URL", r"https?://[^\s/]+/?")
        ),
    ),
    meaning="load balancers, machines and routes of Google Compute Engine",
    capabilities=_vendor_capabilities,
    needs=[GCE_SDK],
    located_by=("project", "region"),
    address_annotations=(
        "networking.gke.io/load-balancer-type",
        "cloud.google.com/load-balancer-type",
        "networking.gke.io/load-balancer-subnet",
        "networking.gke.io/internal-load-balancer-subnet",
        "networking.gke.io/load-balancer-ip-addresses",
        "cloud.google.com/network-tier",
    ),
    initializes_nodes=True,
    implementation="moorings_cloud.gce",
)


@shaped(TEXT)
def _gce_subnet_range(value: Any) -> str:
    try:
        valid = isinstance(value, str) and 8 <= IPv4Network(value).prefixlen <= 29
    except ValueError:
        valid = False
    return "" if valid else f"expected an IPv4 range from /8 to /29 such as {GCE_SUBNET_RANGE}, got {value!r}"


GCE_SUBNET_RANGE = "10.10.0.0/20"
GCE_MACHINES = Declaration(
    (
        Parameter("subnetRange", "IPv4 range", "the address range for machines in a new network", GCE_SUBNET_RANGE, _gce_subnet_range),
        BACKUP_BUCKET,
        Parameter(
            "externalAddresses",
            parameter_types.TRUE_OR_FALSE,
            "whether machines have external addresses; without them a new network gets Cloud NAT",
            "true",
            parameter_types.flag,
        ),
        Parameter("secureBoot", parameter_types.TRUE_OR_FALSE, "whether new machines use Secure Boot", "false", parameter_types.flag),
        Parameter(
            "ipForwarding",
            parameter_types.TRUE_OR_FALSE,
            "whether new machines may forward packets, which routes to pods need",
            "true",
            parameter_types.flag,
        ),
        Parameter(
            "serviceAccount",
            "email address",
            "an existing service account for servers",
            "one is created",
            _matches("the email address of a service account", r"[\w.-]+@[\w.-]+\.gserviceaccount\.com"),
        ),
    ),
    meaning="the network, service account and machines of a cluster on Google Compute Engine",
    implementation="moorings_cloud.gce.provisioning",
)


@shaped(Either((TEXTS, Record(others=TEXT))))
def _hypervisors(value: Any) -> str:
    uris = list(value.values()) if isinstance(value, Mapping) else value
    valid = isinstance(uris, list) and uris and all(re.match(r"[a-z+]+://", str(uri)) for uri in uris)
    return "" if valid else f"expected a list of URIs such as [qemu+ssh://root@host-1/system], or {{name: URI}}, got {value!r}"


MACHINE_PARAMETERS = (
    Parameter("image", "text", "a volume in `pool`, or the path of a volume in another pool", "", parameter_types.text),
    Parameter("template", "text", "a domain to copy", "a q35 machine", parameter_types.text),
    Parameter("network", "text", "a network of libvirt, or bridge:NAME", "default, or the template's", parameter_types.text),
    Parameter("cpus", "whole number", "a machine's processors", "2", parameter_types.whole(1, 1024)),
    Parameter("memory", parameter_types.AMOUNT, "a machine's memory", "2Gi", parameter_types.amount(256 << 20)),
    Parameter("disk", parameter_types.AMOUNT, "the size of a machine's disk", "20Gi", parameter_types.amount(1 << 30)),
    Parameter("agent", "text", "the path of `moorings` in the image", "/opt/moorings/bin/moorings", parameter_types.text),
    Parameter("cloudConfig", "mapping", "additional cloud-config", "", parameter_types.mapping),
)
"""What `machines` of LIBVIRT may have"""
MACHINES = {parameter.name: parameter.check for parameter in MACHINE_PARAMETERS if parameter.check}


@shaped(Record([Field(entry.name, parameter_types.shape_of(entry), entry.meaning, entry.default) for entry in MACHINE_PARAMETERS]))
def _machines(value: Any) -> str:
    if not isinstance(value, Mapping):
        return f"expected a mapping such as {{image: debian-12.qcow2}}, got {value!r}"
    if unknown := set(value) - set(MACHINES):
        return f"{min(unknown)!r} is unknown; known: {', '.join(MACHINES)}"
    return next((f"{name}: {wrong}" for name, given in value.items() if (wrong := MACHINES[name](given))), "")


LIBVIRT = Declaration(
    (
        Parameter("hypervisors", "list of URIs, or {name: URI}", "libvirt daemons, each a zone", "qemu:///system", _hypervisors),
        Parameter("pool", "name", "the storage pool for machine disks and volumes", "default", parameter_types.text),
        Parameter("machines", "mapping", "how `moorings node add --cloud` creates machines", "", _machines),
        *METAL.parameters,
    ),
    meaning="virtual machines of libvirt as nodes, and addresses for LoadBalancer Services from pools",
    capabilities=_metal_capabilities,
    needs=[LIBVIRT_BINDING, BIRD],
    address_pools=METAL.address_pools,
    election_leases=METAL.election_leases,
    forecast=METAL.forecast,
    node_needs=METAL.node_needs,
    address_annotations=METAL.address_annotations,
    initializes_nodes=True,
    implementation="moorings_cloud.libvirt",
)
LIBVIRT_NETWORK_RANGE = "192.168.124.0/24"
LIBVIRT_MACHINES = Declaration(
    (
        Parameter(
            "networkRange", "IPv4 range", "the range of a new network", LIBVIRT_NETWORK_RANGE, _ipv4_range(28, LIBVIRT_NETWORK_RANGE)
        ),
        Parameter(
            "serversCallHypervisors",
            parameter_types.TRUE_OR_FALSE,
            "whether the cluster uses the libvirt cloud backend, for which its servers need access to the hypervisors",
            "false",
            parameter_types.flag,
        ),
    ),
    meaning="the network and the virtual machines of a cluster on libvirt",
    implementation="moorings_cloud.libvirt.provisioning",
)
