"""DNS configuration of pods: resolv.conf by dnsPolicy, /etc/hosts, host names. Source: kubernetes, pkg/kubelet/network/dns."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.config.resolv_conf import Dns
from moorings_core.ports.cluster import ServicesConfig
from moorings_core.ports.dns import cluster_dns_ip
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, name_of, namespace_of

MAX_HOSTNAME = 64
"""Characters of a host name. Source: sethostname(2), HOST_NAME_MAX"""


@dataclass(frozen=True, slots=True)
class ClusterDns:
    """Where pods ask, and below which domain Services live."""

    server: str
    domain: str

    @classmethod
    def of(cls, config: ServicesConfig) -> ClusterDns:
        """Return the DNS of a cluster."""
        return cls(cluster_dns_ip(config.cidrs[0]), config.dns.domain)


def pod_dns(pod: Object, cluster: ClusterDns, node: Dns) -> Dns:
    """Return what stands in a pod's resolv.conf."""
    spec, namespace = pod["spec"], namespace_of(pod)
    policy = spec.get("dnsPolicy", "ClusterFirst")
    if policy == "ClusterFirst" and spec.get("hostNetwork"):
        policy = "Default"
    if policy in ("ClusterFirst", "ClusterFirstWithHostNet"):
        own = tuple(f"{part}{cluster.domain}" for part in (f"{namespace}.svc.", "svc.", ""))
        found: Dns = ((cluster.server,), (*own, *node[1]), ("ndots:5",))
    else:
        found = node if policy == "Default" else ((), (), ())
    extra = spec.get("dnsConfig") or {}
    servers = _joined(found[0], extra.get("nameservers", ()))
    searches = _joined(found[1], extra.get("searches", ()))
    given = {o["name"]: f"{o['name']}:{o['value']}" if o.get("value") else o["name"] for o in extra.get("options", ())}
    options = (*(o for o in found[2] if o.partition(":")[0] not in given), *given.values())
    return servers, searches, options


class HostnameError(MooringsError):
    """A pod's host name is longer than the kernel takes."""


def hostname(pod: Object) -> str:
    """Return the short host name of a pod: the one that it asks for, or its name, cut to what a kernel takes."""
    spec = pod["spec"]
    return str(spec.get("hostnameOverride") or spec.get("hostname") or name_of(pod))[:63].rstrip("-.")


def kernel_hostname(pod: Object, domain: str) -> str:
    """Return what `hostname` prints in a pod: with setHostnameAsFQDN its whole name in the cluster. Raises HostnameError."""
    whole = qualified(pod, domain)
    if not whole or not pod["spec"].get("setHostnameAsFQDN"):
        return hostname(pod)
    if len(whole) > MAX_HOSTNAME:
        words = f"FQDN {whole} is too long ({MAX_HOSTNAME} characters is the max, {len(whole)} characters requested)"
        raise HostnameError(f"failed to construct FQDN from pod hostname and cluster domain, {words}")
    return whole


def qualified(pod: Object, domain: str) -> str:
    """Return a pod's name in the cluster, "" where it has none: it needs a subdomain, which hostnameOverride turns off."""
    subdomain = pod["spec"].get("subdomain")
    if not subdomain or pod["spec"].get("hostnameOverride"):
        return ""
    return f"{hostname(pod)}.{subdomain}.{namespace_of(pod)}.svc.{domain}"


def hosts_file(pod: Object, addresses: Sequence[str], domain: str, node_file: str | None = None) -> str:
    """Return /etc/hosts of a pod; node_file is the node's own, for a pod on the node's network."""
    aliases = ["\t".join((a["ip"], *a.get("hostnames", ()))) for a in pod["spec"].get("hostAliases") or ()]
    if node_file is not None:
        return "\n".join(["# Kubernetes-managed hosts file (host network).", node_file.rstrip("\n"), *aliases]) + "\n"
    names = "\t".join(filter(None, (qualified(pod, domain), hostname(pod))))
    lines = [
        "# Kubernetes-managed hosts file.",
        "127.0.0.1\tlocalhost",
        "::1\tlocalhost ip6-localhost ip6-loopback",
        "fe00::0\tip6-localnet",
        "fe00::0\tip6-mcastprefix",
        "fe00::1\tip6-allnodes",
        "fe00::2\tip6-allrouters",
        *(f"{address}\t{names}" for address in addresses),
    ]
    return "\n".join([*lines, *aliases]) + "\n"


def _joined(first: Sequence[str], more: Sequence[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys([*first, *more]))
