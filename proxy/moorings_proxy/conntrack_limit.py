"""Conntrack settings of a node: how many flows its kernel tracks, and for how long. Every connection through a Service is one.

The kernel's own limit follows memory, and a machine of 4 GB gets 65,536: beyond, it drops the first packets of new connections. A
connection that one side has closed it forgets after a minute, although the other may go on sending.
Source: kube-proxy's defaults, upstream pkg/proxy/apis/config/v1alpha1/defaults.go and pkg/proxy/conntrack/sysctls.go.
"""

import os

from moorings_core.base.log import get_logger
from moorings_core.kernel import conntrack

log = get_logger(__name__)
TIMEOUTS = {"established": 24 * 3600, "close_wait": 3600}
"""Seconds for which TCP flows in these states are tracked"""
PER_CPU = 32_768
LEAST = 131_072
MOST = 1_048_576


def desired_limit(cpus: int) -> int:
    """Return the number of flows for a machine. Pure."""
    return min(max(PER_CPU * cpus, LEAST), MOST)


def ensure(netns: str | None) -> None:
    """Raise the kernel's limit where it is lower, and set the timeouts. Blocking."""
    conntrack.set_tcp_timeouts(TIMEOUTS, netns)
    limit = desired_limit(os.cpu_count() or 1)
    if conntrack.raise_limit(limit, netns):
        log.info("raised nf_conntrack_max", limit=limit)
