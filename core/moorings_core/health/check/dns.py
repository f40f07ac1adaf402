"""Checks cluster DNS."""

import shlex
from itertools import pairwise

from moorings_core.ports.findings import Failed, Failure
from moorings_core.ports.objects import name_of

from .context import Context
from .probes import REQUEST_SECONDS, Hop, Probe


async def check_dns(context: Context) -> str:
    """Each probe resolves a new Service to its cluster IP."""
    service = await context.service("dns")
    hops = [_lookup(probe, name_of(service), service["spec"]["clusterIP"]) for probe in context.probes]
    if broken := await context.prober.broken(hops):
        raise Failed.at(*(hop.failure(answer, _cause(hop.source, answer)) for hop, answer in broken.items()))
    return f"a new Service's name from {len(hops)} pods"


def _lookup(probe: Probe, service: str, address: str) -> Hop:
    first_values = dict(reversed(list(pairwise(probe.resolv_conf))))
    domain = first_values.get("search", "")
    if ".svc." not in domain:
        raise Failed.at(Failure(f"resolv.conf of a pod on {probe.node}", " ".join(probe.resolv_conf), "the kubelet has no cluster DNS set"))
    command = ["timeout", str(REQUEST_SECONDS), "nslookup", f"-type={'aaaa' if ':' in address else 'a'}", f"{service}.{domain}"]
    return Hop(probe, f"DNS server {first_values.get('nameserver')}", shlex.join(command), address)


def _cause(probe: Probe, answer: str) -> str:
    if "NXDOMAIN" in answer or "Name:" in answer:
        return "the DNS server answers, but does not follow the API or serves another domain"
    return f"the DNS server is down, or the service proxy or a firewall on {probe.node} blocks UDP port 53"
