"""`network.parameters` of the transports: a common set for all of them, since a cluster may be swapped from one to another."""

import json
import re
from typing import Any

from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import TEXT, shaped
from moorings_core.network.bird.parameters import BGP, BIRD
from moorings_core.ports.needs import Need
from moorings_core.ports.network import NetworkError
from moorings_core.ports.parameters import Capability, Declaration, Parameter, always
from moorings_core.ports.shapes import Anything, Field, ListOf, Record, Text, Whole, Words

MAX_CHAINED = 16
LINK_NAME_BYTES = 15
"""Source: linux/if.h, IFNAMSIZ less the closing zero"""


@shaped(TEXT)
def _device(value: Any) -> str:
    right = 0 < len(str(value)) <= LINK_NAME_BYTES and not set(str(value)) & set("/ :")
    return "" if right else f"expected the name of an interface, at most {LINK_NAME_BYTES} characters, got {value!r}"


@shaped(Words(("auto", "kernel", "userspace")))
def _implementation(value: Any) -> str:
    return "" if value in ("auto", "kernel", "userspace") else f"expected auto, kernel or userspace, got {value!r}"


@shaped(Whole(0, 128))
def _block(value: Any) -> str:
    return "" if not value else parameter_types.whole(1, 128)(value)


@shaped(BGP)
def _bgp(value: Any) -> str:
    from .bgp import parse_config  # here: most clusters have no routers

    try:
        parse_config({"bgp": value})
    except NetworkError as error:
        return str(error).removeprefix("network.parameters.bgp").lstrip(".: ")
    return ""


@shaped(ListOf(Record((Field("type", Text(), "the plugin's file name", required=True),), others=Anything())))
def _chained(value: Any) -> str:
    if not isinstance(value, list | tuple) or len(value) > MAX_CHAINED:
        return f"expected a list of at most {MAX_CHAINED} plugins, such as [{{type: tuning}}]"
    for position, plugin in enumerate(value, 1):
        name = plugin.get("type") if isinstance(plugin, dict) else None
        if not isinstance(name, str) or not re.fullmatch(r"\w[\w.-]{0,254}", name):
            return f"plugin {position}: expected a mapping whose `type` is a file name in the CNI plugin directory"
        try:
            json.dumps(plugin, allow_nan=False)
        except (TypeError, ValueError) as error:
            return f"plugin {position}: expected only values that JSON has ({error})"
    return ""


PROBE_IMAGE = Parameter(
    "probeImage",
    "text",
    "busybox image that verifies swaps where agents can't, as with `external` and `chained`",
    "busybox:1.37",
    parameter_types.text,
)
EXTERNAL = Declaration((PROBE_IMAGE,), "another CNI plugin, which you install", implementation="moorings_cni.external:backend")
CAPABILITIES = (Capability.NETWORK_POLICIES, Capability.EGRESS_ADDRESSES)
TRIAL = "moorings_cni.trial:rules"
COMMON = (
    Parameter(
        "confDir", parameter_types.PATH, "the runtime's directory of CNI configuration", "below the agent's directory", parameter_types.text
    ),
    Parameter(
        "binDir", parameter_types.PATH, "the runtime's directory of CNI plugins", "below the agent's directory", parameter_types.text
    ),
    Parameter(
        "stickyAddresses",
        parameter_types.TRUE_OR_FALSE,
        "a pod reuses the address of the last pod with the same name on that node",
        "false",
        parameter_types.flag,
    ),
    Parameter(
        "noMasquerade",
        parameter_types.RANGES,
        "ranges outside of the cluster that pods reach without masquerade",
        "[]",
        parameter_types.ranges,
    ),
    Parameter("cloudMetadata", parameter_types.TRUE_OR_FALSE, "pods may reach the cloud's metadata service", "false", parameter_types.flag),
    Parameter("blockSize", "prefix length", "the size of the blocks that nodes claim if allocateNodeCIDRs is false", "", _block),
    Parameter("chained", "[{type, ...}]", "CNI plugins that run after the moorings plugin", "[]", _chained),
    PROBE_IMAGE,
)
VXLAN = Declaration(
    (
        *COMMON,
        Parameter("vni", "whole number", "VXLAN network identifier", "1", parameter_types.whole(0, (1 << 24) - 1)),
        Parameter("port", "port", "UDP port of the tunnels", "8472", parameter_types.whole(1, 65535)),
        Parameter("device", "text", "name of the tunnel's interface", "moorings.vx", _device),
        Parameter(
            "checksumOffload",
            parameter_types.TRUE_OR_FALSE,
            "set it to false if network cards corrupt tunnelled packets",
            "true",
            parameter_types.flag,
        ),
        Parameter(
            "directRouting", parameter_types.TRUE_OR_FALSE, "plain routes to nodes on the same subnet", "false", parameter_types.flag
        ),
    ),
    needs=[Need("vxlan", kernel_module="vxlan", link=("vxlan", "id", "1", "dstport", "4789"))],
    meaning="tunnels over any network between nodes that passes UDP",
    filters_pods=True,
    capabilities=always(*CAPABILITIES),
    trial=TRIAL,
    implementation="moorings_cni.transports.vxlan:backend",
)
WIREGUARD_GO = Need(
    "wireguard-go",
    ["wireguard-go"],
    ["wireguard-go"],
    when=lambda parameters: parameters.get("implementation") == "userspace",
    purpose="WireGuard in user space",
    device="/dev/net/tun",
)
WIREGUARD = Declaration(
    (
        *COMMON,
        Parameter("listenPort", "port", "UDP port of WireGuard", "51820", parameter_types.whole(1, 65535)),
        Parameter("implementation", "auto, kernel or userspace", "the kernel's module or wireguard-go", "auto", _implementation),
    ),
    needs=[Need("wireguard", kernel_module="wireguard", link=("wireguard",), fallback=WIREGUARD_GO), WIREGUARD_GO],
    meaning="encrypted tunnels over any network between nodes that passes UDP",
    filters_pods=True,
    capabilities=always(*CAPABILITIES, Capability.ENCRYPTION),
    trial="moorings_cni.trial:encrypted_rules",
    real_root_for="nftables rules that rewrite headers",  # recent kernels refuse them in a user namespace; see `cleartext_guard`
    implementation="moorings_cni.transports.wireguard.transport:backend",
)
ROUTED = Declaration(
    (
        *COMMON,
        Parameter(
            "bgp",
            "{asn, nodeASNs, hold, peers: [{address, asn, password, nodeSelector}]}",
            "routers that learn the pods' ranges from bird2",
            "",
            _bgp,
        ),
    ),
    "routes between nodes, without tunnels",
    needs=[BIRD],
    filters_pods=True,
    capabilities=lambda parameters: (*CAPABILITIES, Capability.ROUTES) if parameters.get("bgp") else CAPABILITIES,
    trial=TRIAL,
    forecast="moorings_cni.bgp_forecast:forecast",
    implementation="moorings_cni.transports.routed:backend",
)
UNDERLAY = Declaration(
    (
        *COMMON,
        Parameter(
            "outside", parameter_types.TRUE_OR_FALSE, "the network outside the nodes has routes to the pods", "false", parameter_types.flag
        ),
    ),
    meaning="pods in the nodes' own network",
    routed_outside_if="outside",
    filters_pods=True,
    capabilities=always(*CAPABILITIES),
    trial=TRIAL,
    implementation="moorings_cni.transports.underlay:backend",
)
