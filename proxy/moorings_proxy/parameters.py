"""Parameters of the service proxies and cluster DNS."""

from moorings_core.config import parameter_types
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Capability, Declaration, Parameter, always


def _ebpf_problem() -> str:
    """Programs that are already compiled, as in the image, need no clang."""
    from .ebpf import compiler  # here: reading a cluster file imports no backend

    return compiler.missing()


POD_SOCKETS = Parameter(
    "podSockets",
    parameter_types.TRUE_OR_FALSE,
    "ebpf translates TCP sockets in pods too; breaks service meshes",
    "false",
    parameter_types.flag,
)
SHORT_CUT = Parameter(
    "shortCut",
    parameter_types.TRUE_OR_FALSE,
    "ebpf forwards TCP between pods without policies past netfilter; needs Linux 6.6",
    "false",
    parameter_types.flag,
)
SHARED = (POD_SOCKETS, SHORT_CUT)
"""Every proxy accepts these, because a swap keeps `services.parameters`"""
NFTABLES = Declaration(
    SHARED,
    meaning="nf_tables maps",
    capabilities=always(Capability.SESSION_HANDOVER),
    trial="moorings_proxy.trial:nftables_rules",
    implementation="moorings_proxy.nftables:backend",
)
IPVS = Declaration(
    SHARED,
    meaning="the kernel's IP virtual servers",
    needs=[Need("ip_vs", kernel_module="ip_vs")],
    capabilities=NFTABLES.capabilities,
    real_root_for="IPVS's netlink interface",
    trial="moorings_proxy.trial:ipvs_rules",
    implementation="moorings_proxy.ipvs:backend",
)
EBPF = Declaration(
    SHARED,
    meaning="BPF programs connect the node's TCP sockets to endpoints; nf_tables handles all other traffic",
    needs=[Need("ebpf", ["clang"], ["clang"], probe=_ebpf_problem, in_image=False)],
    capabilities=NFTABLES.capabilities,
    real_root_for="BPF programs",
    trial=NFTABLES.trial,
    implementation="moorings_proxy.ebpf:backend",
)
DNS = Declaration(meaning="a DNS server on each node", implementation="moorings_proxy.dns")
EXTERNAL_PROXY = Declaration(SHARED, meaning="kube-proxy or another proxy that you run", implementation="moorings_proxy.external")
EXTERNAL_DNS = Declaration(meaning="CoreDNS or another server that you run", implementation="moorings_proxy.external")
