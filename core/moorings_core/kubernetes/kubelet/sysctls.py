"""Sysctls of pods: safe ones are set, unsafe ones only if the cluster file allows them.

Source: the kubelet's pkg/kubelet/sysctl; k8s.io/component-helpers, node/util/sysctl. All of the safe ones have namespaces since Linux 4.15.
"""

from collections.abc import Iterable, Sequence

from moorings_core.base.log import get_logger
from moorings_core.ports.objects import Object

log = get_logger(__name__)
SAFE = (
    "kernel.shm_rmid_forced",
    "net.ipv4.ip_local_port_range",
    "net.ipv4.tcp_syncookies",
    "net.ipv4.ping_group_range",
    "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.ip_local_reserved_ports",
    "net.ipv4.tcp_keepalive_time",
    "net.ipv4.tcp_fin_timeout",
    "net.ipv4.tcp_keepalive_intvl",
    "net.ipv4.tcp_keepalive_probes",
    "net.ipv4.tcp_rmem",
    "net.ipv4.tcp_wmem",
    "net.ipv4.tcp_slow_start_after_idle",
    "net.ipv4.tcp_notsent_lowat",
)
NAMESPACES = {"net.": "Net", "fs.mqueue.": "IPC", "user.": "User", "kernel.domainname": "UTS", "kernel.sem": "IPC"} | dict.fromkeys(
    ("kernel.shm", "kernel.msg"), "IPC"
)
"""How the names begin that the kernel keeps for each namespace, and of which kind that is"""
SHARED = {"Net": "hostNetwork", "IPC": "hostIPC"}
REASON = "SysctlForbidden"


def allowed(patterns: Iterable[str]) -> tuple[str, ...]:
    """Return the patterns (a name, or its begin and *) that can be allowed; a sysctl of the whole node can't."""
    found = []
    for pattern in patterns:
        if _namespace(normalized(pattern)):
            found.append(normalized(pattern))
        else:
            log.warning("invalid unsafe sysctl ignored: not known to be namespaced", sysctl=pattern)
    return tuple(found)


def refusal(pod: Object, unsafe: Sequence[str] = ()) -> tuple[str, str] | None:
    """Return (reason, message) of why a pod's sysctls are not set, or None; unsafe: the allowed patterns of unsafe sysctls."""
    for sysctl in (pod["spec"].get("securityContext") or {}).get("sysctls") or ():
        name = normalized(sysctl["name"])
        if not any(_matches(name, pattern) for pattern in (*SAFE, *unsafe)):
            return REASON, f'forbidden sysctl: "{name}" not allowlisted'
        namespace = _namespace(name)
        shared = pod["spec"].get("hostUsers", True) if namespace == "User" else pod["spec"].get(SHARED.get(namespace, ""))
        if shared:
            return REASON, f'forbidden sysctl: "{name}" not allowed with host {namespace} enabled'
    return None


def normalized(name: str) -> str:
    """Return a name with dots between its parts: net/ipv4/conf/eth0.1/x is net.ipv4.conf.eth0/1.x."""
    separators = [character for character in name if character in "./"]
    return name.translate(str.maketrans("./", "/.")) if separators and separators[0] == "/" else name


def _matches(name: str, pattern: str) -> bool:
    return name.startswith(pattern[:-1]) if pattern.endswith("*") else name == pattern


def _namespace(name: str) -> str:
    return next((kind for begin, kind in NAMESPACES.items() if name.startswith(begin)), "")
