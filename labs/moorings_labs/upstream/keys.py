"""The keys and kubeconfigs that upstream's programs need besides those of every lab. Source: kubernetes.io, "PKI certificates"."""

from datetime import UTC, datetime
from pathlib import Path

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from moorings_core.base import atomic_files
from moorings_core.base.pki.authority import CA_DAYS, KUBELET_CLIENT, Authority, ordered_hosts
from moorings_core.base.pki.kubeconfig import SERVER_NAME, kubeconfig
from moorings_core.base.pki.validity import validity
from moorings_labs.layout import Layout
from moorings_labs.node.node_files import NodePlan

ADMINISTRATORS = ("system:masters",)
FRONT_PROXY = "front-proxy-client"
BALANCER_PORT = 7443
"""On the loopback of each node of a lab with several servers"""


def shared(layout: Layout) -> Path:
    """Return the directory of the keys that all servers have. No node has its name."""
    return layout.pki / ".upstream"


def make_shared(layout: Layout) -> None:
    """Create what is missing of them."""
    directory = shared(layout)
    front_proxy = Authority.load_or_create(directory / "front-proxy", "front-proxy")
    if not (directory / "sa.key").exists():
        key = rsa.generate_private_key(65537, 2048)
        pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption())
        atomic_files.write(directory / "sa.key", pem)
    if not (directory / "front-proxy/client.crt").exists():
        front_proxy.issue(FRONT_PROXY, days=CA_DAYS).write(directory / "front-proxy", "client")
    if not (directory / "kubelet-client.crt").exists():
        _authority(layout).issue(KUBELET_CLIENT, organizations=ADMINISTRATORS, days=CA_DAYS).write(directory, "kubelet-client")


def serving(plan: NodePlan) -> Path:
    """Return the directory of a server's server.crt and server.key. Upstream's server does not renew them, so they are renewed here."""
    directory = plan.root / "server/pki"
    certificate = (directory / "server.crt").read_bytes()
    if validity(certificate).due < datetime.now(UTC):
        _authority(plan.layout).issue("kube-apiserver", hosts=ordered_hosts(certificate)).write(directory, "server")
    return directory


def write_kubeconfig(plan: NodePlan, program: str, user: str, groups: tuple[str, ...] = ()) -> Path:
    """Write the kubeconfig of a program for this boot of its node."""
    authority = _authority(plan.layout)
    certificate = authority.issue(user, organizations=groups)
    file = plan.run / f"{program}.kubeconfig"
    url = api_url(plan, is_for_server=program not in ("kubelet", "agent"))
    atomic_files.write(file, kubeconfig(plan.layout.name, url, authority.cert_pem, user, certificate, server_name=SERVER_NAME))
    return file


def api_url(plan: NodePlan, *, is_for_server: bool = False) -> str:
    """Return where a node's programs reach the API. As under kubeadm, those of a server use its own."""
    if is_for_server:
        return f"https://127.0.0.1:{plan.server_port}"
    return f"https://127.0.0.1:{BALANCER_PORT}" if len(plan.servers) > 1 else f"https://{plan.server}:{plan.server_port}"


def _authority(layout: Layout) -> Authority:
    return Authority.load_or_create(layout.pki, layout.name)
