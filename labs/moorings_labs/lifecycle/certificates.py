"""Certificates of a lab: created once and kept in its directory; `up` issues those again that a long pause has let expire."""

import ipaddress
from datetime import UTC, datetime
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.pki.authority import CA_DAYS, KUBELET_CLIENT, Authority
from moorings_core.base.pki.kubeconfig import embedded_certificate, kubeconfig
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.pki.validity import validity
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.topology import MAIN_SWITCH
from moorings_labs import cloud_process, platform_record
from moorings_labs.layout import Layout, State
from moorings_labs.node import etcd_member

SHARED_KEYS = ("sa.key", "encryption.json", "front-proxy/ca.crt", "front-proxy/ca.key")


def make(layout: Layout, state: State, config: ClusterConfig) -> None:
    """Create what is missing: the CA, the certificates of the server and of every node, the administrator's kubeconfig."""
    authority = Authority.load_or_create(layout.pki, config.name)
    servers = config.lab.servers
    url = f"https://{next(a for n, a in state.nodes if n in servers)}:{config.server.port}"
    now = datetime.now(UTC)
    for name, address in state.nodes:
        credentials = NodeCredentials(layout.pki / name)
        if not credentials.exist() or validity(credentials.certificate.read_bytes()).end < now:
            credentials.issue(authority, state.name, _join_url(layout, config, name) or url, name, [address, layout.address6(address)])
        if name in servers:
            _server(layout, authority, name, address, config)
            if etcd_member.is_wanted(config):
                _member(layout, name, address)
    if len(servers) > 1:
        _share_keys(*(layout.node_root(name) / "server" / "pki" for name in servers))
    if not layout.kubeconfig.exists() or _is_due(layout.kubeconfig, now):
        admin = authority.issue("admin", organizations=["system:masters"])
        atomic_files.write(layout.kubeconfig, kubeconfig(state.name, url, authority.cert_pem, "admin", admin))


def _join_url(layout: Layout, config: ClusterConfig, name: str) -> str:
    """Return the first server's external address for a node outside of the lab's cloud, "" for any other."""
    if all(node.name != name or node.switches[0] == MAIN_SWITCH for node in config.lab.nodes):
        return ""
    platform = platform_record.load(layout)
    if platform is None or not platform.is_cloud:
        return ""
    return f"https://{cloud_process.ask(layout)['instances'][config.lab.servers[0]]['external']}:{config.server.port}"


def _member(layout: Layout, name: str, address: str) -> None:
    pki = etcd_member.pki(layout, name)
    if not (pki / "ca.crt").exists():
        authority = Authority.load_or_create(layout.pki / ".etcd", "etcd")  # no node has that name
        authority.issue(name, hosts=[address], days=CA_DAYS).write(pki, "peer")
        atomic_files.write(pki / "ca.crt", authority.cert_pem)


def _share_keys(first: Path, *others: Path) -> None:
    """Each server would create keys of its own, and could then read neither the others' Secrets nor their tokens."""
    from moorings_core.base.pki.encryption_keys import Keyring  # here: most labs have one server
    from moorings_core.base.pki.jwt_keys import TokenSigner

    TokenSigner.load_or_create(first / "sa.key", "")
    Keyring.load_or_create(first / "encryption.json")
    Authority.load_or_create(first / "front-proxy", "front-proxy")
    for pki in others:
        for name in SHARED_KEYS:
            if not (pki / name).exists():
                atomic_files.write(pki / name, (first / name).read_bytes())


def _is_due(file: Path, now: datetime) -> bool:
    try:
        return validity(embedded_certificate(file.read_bytes())).due < now
    except ValueError:  # the user has made it their own
        return False


def _server(layout: Layout, authority: Authority, name: str, address: str, config: ClusterConfig) -> None:
    pki = layout.node_root(name) / "server" / "pki"
    pki.mkdir(parents=True, exist_ok=True, mode=0o700)
    if not (pki / "ca.key").exists():  # with it the server signs certificate requests
        authority.certificate.write(pki, "ca")
    if (pki / "agent-client.crt").exists():
        return
    first = str(ipaddress.ip_network(config.services.cidrs[0])[1])
    names = ["kubernetes", "kubernetes.default", "kubernetes.default.svc", f"kubernetes.default.svc.{config.services.dns.domain}"]
    hosts = [address, layout.address6(address), "127.0.0.1", "localhost", first, name, *names]
    authority.issue("kube-apiserver", hosts=hosts).write(pki, "server")
    authority.issue(KUBELET_CLIENT).write(pki, "agent-client")
