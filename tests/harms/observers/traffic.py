"""Observers of connections, addresses and names. Their workloads are in manifests/web.yaml and manifests/edge.yaml."""

from __future__ import annotations

import socket
import ssl
import subprocess
import threading
from contextlib import suppress

import dns.message
import dns.query
import dns.rcode
import dns.rdatatype

from moorings_core.client import resources
from moorings_core.ports.objects import Resource
from moorings_labs.endpoints import Endpoint
from tests.harms import outside
from tests.support.pods import lab_pod

from .view import NAMESPACE, START_SECONDS, Broken, View, expect, get, observer, open_socket, unique

PATH_KINDS = "address route node pod function"
WEB = "Deployment/shop/web Pod/shop/web-* Namespace//shop"
CLIENT = "Deployment/shop/client Pod/shop/client-* Namespace//shop"
EDGE = "Deployment/shop/edge Pod/shop/edge-* Namespace//shop"
GATEWAY = "Service/moorings-gateway/ingress Namespace//shop"
LARGE_BYTES = 100_000
NODE_SECONDS = 120
STICKY_SERVICES = 12
"""With two pods, forgotten sessions all return to their pod once in 4,096 times."""
ETH_P_ALL = 3
_neighbours = threading.Lock()
"""`ip` fails if another one deletes an entry that it has listed."""


@observer(PATH_KINDS, f"{WEB} {CLIENT} Node//*")
def large_answers_between_pods(view: View) -> None:
    client = view.place("app=client")
    for pod in view.places("app=web"):
        expect(len(get(client, pod.addresses[0], 8080, "/large")) == LARGE_BYTES, f"the answer of {pod.name} is cut off")


@observer("route", "Node//*", starts_pods=True)
def pods_of_a_new_node(view: View) -> None:
    node = unique("new")
    server = lab_pod(node, nodeName=node)
    server["metadata"] |= {"namespace": NAMESPACE, "labels": {"app": node}}
    server["spec"]["containers"][0]["command"] = ["sh", "-c", "cd /tmp; hostname > index.html; exec httpd -f -p 8080"]
    view.lab.moorings("node", "add", node, timeout=NODE_SECONDS)
    try:
        view.kubectl("create", given=server)
        address = view.await_pods(f"app={node}", "Running")[0]["status"]["podIP"]
        view.lab.wait_for("the new node's pod", lambda: _answers(view.place("app=client"), address), START_SECONDS)
    finally:
        view.lab.moorings("node", "remove", node, "--force", timeout=NODE_SECONDS)


def _answers(client: Endpoint, address: str) -> bool:
    with suppress(OSError):
        return bool(get(client, address, 8080))
    return False


@observer(f"{PATH_KINDS} dns", f"{WEB} {CLIENT} Service/shop/web")
def service_by_name(view: View) -> None:
    expect(view.shell("app=client", "wget -T 2 -qO- http://web/").startswith("web-"), "another server answered")


@observer("function route", "Service/shop/sticky-* Namespace//shop")
def sticky_sessions(view: View) -> None:
    client = view.place("app=client")
    services = view.objects(resources.SERVICES, "sticky")
    expect(len(services) == STICKY_SERVICES, "Services are missing")
    servers = [get(client, service["spec"]["clusterIP"], 80) for service in services]
    # A session ends with either of its pods.
    pods = (client.name, *(pod.name for pod in view.places("app=web")))
    moved = sum(old != new for old, new in zip(view.kept(pods, lambda: servers), servers, strict=True))
    expect(not moved, f"{moved} of {len(servers)} sessions went to another pod")


@observer(PATH_KINDS, f"{WEB} Service/shop/web")
def node_port(view: View) -> None:
    port = view.kept("port", lambda: view.named(resources.SERVICES, "web")["spec"]["ports"][0]["nodePort"])
    for node in view.objects(resources.NODES):
        get(view.place(outside.HOST), node["status"]["addresses"][0]["address"], port)


@observer(PATH_KINDS, f"{WEB} Service/shop/web")
def load_balancer(view: View) -> None:
    get(_outsider(view), view.kept("address", lambda: _address(view, resources.SERVICES, "web")), 80)


@observer(PATH_KINDS, f"{WEB} Service/shop/web")
def load_balancer_from_a_pod(view: View) -> None:
    get(view.place("app=client"), view.kept("address", lambda: _address(view, resources.SERVICES, "web")), 80)


@observer(PATH_KINDS, f"Ingress/shop/shop {GATEWAY}")
def ingress(view: View) -> None:
    address = view.kept("address", lambda: _address(view, resources.INGRESSES, "shop"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    get(_outsider(view), address, 80)
    get(view.place(outside.HOST), address, 443, wrap=lambda plain: context.wrap_socket(plain, server_hostname="shop.example"))


@observer(f"{PATH_KINDS} encryption", f"Ingress/shop/secure {GATEWAY}")
def certificate_of_an_ingress(view: View) -> None:
    def authority() -> str:
        return view.named(resources.CONFIG_MAPS, "local-ca", "moorings-gateway")["data"]["ca.crt"]

    context = ssl.create_default_context(cadata=view.kept("authority", authority))
    with open_socket(_outsider(view)) as plain:
        plain.connect((view.kept("address", lambda: _address(view, resources.INGRESSES, "secure")), 443))
        context.wrap_socket(plain, server_hostname="secure.example").close()


@observer(PATH_KINDS, EDGE)
def host_port(view: View) -> None:
    get(view.place(outside.HOST), view.kept("address", lambda: view.place(view.place("app=edge").node).addresses[0]), 8088)


@observer("policies", "NetworkPolicy/shop/edge Namespace//shop")
def network_policy(view: View) -> None:
    with open_socket(view.place("app=client")) as connection, suppress(OSError, LookupError):
        connection.settimeout(0.3)
        for pod in view.objects(resources.PODS, "app=edge"):
            connection.connect((pod["status"]["podIP"], 8080))
            raise Broken("a pod that the policy shuts out has connected")


@observer("address route", f"{CLIENT} Node//*")
def connection_to_the_outside(view: View) -> None:
    get(view.place("app=client"), view.outside_address, outside.WEB_PORT)


@observer("address route", f"{WEB} Node//*")
def pods_from_the_outside(view: View) -> None:
    for pod in view.places("app=web"):
        get(view.place(outside.HOST), pod.addresses[0], 8080)


@observer("address route", "Namespace//billing Deployment/billing/* Pod/billing/*")
def egress_address(view: View) -> None:
    source = get(view.place("app=billing", "billing"), view.outside_address, outside.WEB_PORT)
    expect(source == f"{view.net}.40", f"the connection came from {source}")


@observer("dns", f"{CLIENT} DNSName//*example")
def outside_name(view: View) -> None:
    _resolve_in_pod(view, f"{unique('new')}.example")


@observer("dns", "DNSName//corp DNSName//*.corp")
def stub_domain(view: View) -> None:
    _resolve_in_pod(view, f"{unique('new')}.corp")


@observer("dns", "DNSName//printer.office")
def static_name(view: View) -> None:
    _resolve_in_pod(view, "printer.office")


@observer("dns", "DNSName//shop.office")
def rewritten_name(view: View) -> None:
    _resolve_in_pod(view, "shop.office")


@observer("dns route address", "Service/kube-system/kube-dns Node//* Range//*")
def queries_from_the_outside(view: View) -> None:
    for node in view.objects(resources.NODES):
        _resolve(view.place(outside.HOST), node["status"]["addresses"][0]["address"], "web.shop.svc.cluster.local")


@observer("encryption", "Node//*", is_optional=True)
def encryption_between_nodes(view: View) -> None:
    client = view.place("app=client")
    remote = [pod for pod in view.places("app=web") if pod.node != client.node]
    expect(remote, "no traffic passes between nodes")
    word = unique("secret")
    with open_socket(view.place(client.node), socket.AF_PACKET, socket.SOCK_RAW) as wire:
        wire.bind(("eth0", ETH_P_ALL))
        get(client, remote[0].addresses[0], 8080, f"/?{word}")
        wire.setblocking(False)
        with suppress(BlockingIOError):
            while True:
                expect(word.encode() not in wire.recv(65536), "a request is readable on the node's link")


def _outsider(view: View) -> Endpoint:
    """Return the host outside, which has forgotten its neighbours: an old entry would hide that nobody announces an address."""
    host = view.place(outside.HOST)
    with _neighbours:
        subprocess.run(["nsenter", f"--net={host.netns}", "ip", "neighbour", "flush", "dev", "eth0"], check=True)
    return host


def _address(view: View, resource: Resource, name: str) -> str:
    entry = view.named(resource, name)["status"]["loadBalancer"]["ingress"][0]
    return entry.get("ip") or view.lab.address_of(entry)


def _resolve_in_pod(view: View, name: str) -> None:
    server = view.kept("server", lambda: view.shell("app=client", "awk '/^nameserver/ {print $2}' /etc/resolv.conf"))
    _resolve(view.place("app=client"), server, name)


def _resolve(source: Endpoint, server: str, name: str) -> None:
    with open_socket(source, socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.setblocking(False)
        response = dns.query.udp(dns.message.make_query(name, "A"), server, timeout=1.5, sock=sock)
    has_address = any(records.rdtype == dns.rdatatype.A for records in response.answer)
    expect(has_address, f"{name} has no address: {dns.rcode.to_text(response.rcode())}")
