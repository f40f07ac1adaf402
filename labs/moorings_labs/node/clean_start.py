"""Gives a node the settings of a freshly booted machine, in place of those of the shell that ran `up`.

Part of `node_init`, and like it imports nothing of moorings.
Source: execve(2) and getrlimit(2) for what is inherited; containerd.service; Documentation/admin-guide/sysctl/net.rst, devconf_inherit.
"""

import os
import resource
import signal

UNLIMITED = resource.RLIM_INFINITY
LIMITS = {
    resource.RLIMIT_NOFILE: 1 << 20,  # containerd 1.7 and later hand their soft limit to pods
    resource.RLIMIT_NPROC: UNLIMITED,
    resource.RLIMIT_FSIZE: UNLIMITED,
    resource.RLIMIT_AS: UNLIMITED,
    resource.RLIMIT_DATA: UNLIMITED,
    resource.RLIMIT_CPU: UNLIMITED,
}
SOFT_LIMITS = {resource.RLIMIT_STACK: 8 << 20}
IGNORED_BY_PYTHON = (signal.SIGPIPE, signal.SIGXFSZ)
LINKS = "/proc/sys/net/ipv4/conf"
LINK_SWITCHES = ("rp_filter", "proxy_arp", "arp_ignore", "arp_announce", "arp_filter", "accept_local", "route_localnet")
"""A new network namespace copies them from the machine's. The kernel's default of each is 0"""


def reset_process() -> None:
    """Reset the limits, the umask and ignored signals, as far as this process may."""
    os.umask(0o022)  # containerd applies it to the directories that an image's layer only implies
    for kind, wanted in LIMITS.items():
        try:
            resource.setrlimit(kind, (wanted, wanted))
        except (OSError, ValueError):  # only CAP_SYS_RESOURCE raises a hard limit
            hard = resource.getrlimit(kind)[1]
            resource.setrlimit(kind, (hard, hard))
    for kind, wanted in SOFT_LIMITS.items():
        hard = resource.getrlimit(kind)[1]
        resource.setrlimit(kind, (wanted if hard == UNLIMITED else min(wanted, hard), hard))
    for number in signal.valid_signals():
        if number not in IGNORED_BY_PYTHON and signal.getsignal(number) == signal.SIG_IGN:  # as by nohup, or by a shell's `&`
            signal.signal(number, signal.SIG_DFL)


def reset_links() -> None:
    """Reset the IPv4 settings of this network namespace's links."""
    for link in os.listdir(LINKS):
        for name in LINK_SWITCHES:
            with open(f"{LINKS}/{link}/{name}", "w") as file:
                file.write("0")
