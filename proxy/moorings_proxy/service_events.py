"""Tells a Service's owner, by Events, what the proxy refuses to serve."""

from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.ports.objects import Object, key_of
from moorings_core.ports.proxy import ServiceEntry

from .source_ranges import NOBODY, ranges_problem

log = get_logger(__name__)
REPEAT_SECONDS = 1800
"""Every node checks a Service again at each change of its endpoints"""


def report_refused_ips(events: EventRecorder, service: Object, addresses: set[str]) -> None:
    """Report external IPs that are not served. Only the node's log names their owner, which is in another namespace."""
    message = f"External IPs are not served, because the cluster or another namespace uses them: {', '.join(sorted(addresses))}"
    _warn(events, service, "ExternalIPNotServed", message)


def report_closed_ranges(events: EventRecorder, service: Object, entry: ServiceEntry) -> None:
    """Report a load balancer that is closed to all clients, or to those of one IP family."""
    if problem := ranges_problem(service):
        log.warning("load balancer is closed: correct its loadBalancerSourceRanges", service=str(key_of(service)), problem=problem)
        _warn(events, service, "LoadBalancerClosed", f"The load balancer is closed until its source ranges are corrected: {problem}")
        return
    for version, nobody in NOBODY.items():
        if [cidr for cidr in entry.source_ranges if (":" in cidr) == (version == 6)] == [nobody]:
            _warn(events, service, "LoadBalancerClosed", f"The load balancer is closed to IPv{version}: add a source range of that family")


def _warn(events: EventRecorder, service: Object, reason: str, message: str) -> None:
    events.event({"apiVersion": "v1", "kind": "Service", **service}, "Warning", reason, message, every=REPEAT_SECONDS)
