"""Upstream DNS servers, as resolv.conf and the cluster file name them. Source: resolv.conf(5)."""

import ipaddress
from collections.abc import Collection, Sequence
from pathlib import Path

from moorings_core.base.log import get_logger

log = get_logger(__name__)
Upstream = tuple[str, int]
Dns = tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...]]
"""(servers, searches, options)"""
SYSTEMD_RESOLVED = Path("/run/systemd/resolve/resolv.conf")
"""The servers behind systemd-resolved's stub. Source: systemd-resolved.service(8); kubeadm gives this file to the kubelet"""
STUBS = frozenset(("127.0.0.53", "127.0.0.54"))


def upstream_resolv_conf(path: Path, resolved: Path = SYSTEMD_RESOLVED) -> Path:
    """Return the file that names servers which pods can reach: path, unless it names nothing but systemd-resolved's stub on loopback."""
    servers = read_resolv_conf(path)[0]
    return resolved if servers and STUBS.issuperset(servers) and resolved.exists() else path


def read_resolv_conf(path: Path) -> Dns:
    """Return the servers, search domains and options of a resolv.conf."""
    servers: list[str] = []
    searches: tuple[str, ...] = ()
    options: dict[str, str] = {}
    for line in path.read_text().splitlines() if path.exists() else ():
        word, *values = line.split() or [""]
        if word == "nameserver":
            servers.extend(values[:1])
        elif word == "search":
            # systemd-resolved writes "search ." where there is no domain.
            searches = tuple(value.removesuffix(".") for value in values if value != ".")
        elif word == "options":
            options |= {value.partition(":")[0]: value for value in values}
    return tuple(servers), searches, tuple(options.values())


def parse_upstreams(texts: Sequence[str], own: Collection[str], *, loopback: bool = False) -> list[Upstream]:
    """Return servers given as "address", "address:port" or "[address]:port", without `own` addresses at port 53.

    loopback: whether servers there count at port 53, too.
    """
    servers: list[Upstream] = []
    for text in texts:
        host, port = text, 53
        if text.startswith("["):
            host, _, rest = text[1:].partition("]")
            port = int(rest[1:] or 53)
        elif text.count(":") == 1:
            host, _, rest = text.partition(":")
            port = int(rest)
        try:
            address = ipaddress.ip_address(host.split("%")[0])
        except ValueError:
            log.warning("not an upstream address", text=text)
            continue
        if port != 53 or not (str(address) in own or (address.is_loopback and not loopback)):
            servers.append((host, port))
    return servers
