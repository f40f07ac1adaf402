"""Parameters of the service proxies and cluster DNS."""

from moorings_core.config import parameter_types
from moorings_core.ports.parameters import Declaration, Parameter

POD_SOCKETS = Parameter(
    "podSockets",
    parameter_types.TRUE_OR_FALSE,
    "ebpf translates TCP sockets in pods too; breaks service meshes",
    "false",
    parameter_types.flag,
)
"""Every proxy accepts it, because a swap keeps `services.parameters`"""
NFTABLES = Declaration((POD_SOCKETS,), meaning="nf_tables maps")
IPVS = Declaration((POD_SOCKETS,), meaning="the kernel's IP virtual servers")
EBPF = Declaration((POD_SOCKETS,), meaning="BPF programs connect the node's TCP sockets to endpoints; nf_tables handles all other traffic")
DNS = Declaration(meaning="a DNS server on each node")
EXTERNAL_PROXY = Declaration((POD_SOCKETS,), meaning="kube-proxy or another proxy that you run")
EXTERNAL_DNS = Declaration(meaning="CoreDNS or another server that you run")
