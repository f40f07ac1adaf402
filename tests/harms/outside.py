"""The world outside the cluster: servers in the network namespace of the lab's host `client`, and the files that values name."""

from __future__ import annotations

import os
import socket
import socketserver
import subprocess
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

from moorings_core.base import patience
from moorings_core.kernel.namespaces import call_in
from tests.support import etcd_process

HOST = "client"
WEB_PORT = 8000
ZONES = {53: "example.", 5301: "example.", 5302: "corp.", 5303: "corp.", 5304: "other."}
"""The only zone that the DNS server on each port answers for. It refuses all other names."""
FILES = {
    "resolv.conf": "nameserver $net.13\n",
    "audit-policy.yaml": "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}\n",
    "credential-providers.yaml": """
apiVersion: kubelet.config.k8s.io/v1
kind: CredentialProviderConfig
providers:
- {name: "true", matchImages: [registry.example], defaultCacheDuration: 1m, apiVersion: credentialprovider.kubelet.k8s.io/v1}
""",
}
ROUTER = """
router id {address};
protocol device {{}}
protocol kernel {{ kernel table {table}; merge paths; ipv4 {{ export all; }}; }}
template bgp nodes {{ local {address} as {asn}; {password} passive; strict bind;
  error wait time 1, 1; ipv4 {{ import all; export none; }}; }}
protocol bgp from nodes {{ neighbor {net}.11 external; }}
protocol bgp from nodes {{ neighbor {net}.12 external; }}
"""


class _SourceEcho(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.rfile.readline()
        self.wfile.write(f"HTTP/1.0 200 OK\r\n\r\n{self.client_address[0]}".encode())
        self.connection.shutdown(socket.SHUT_WR)
        self.rfile.read()


class _Names(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        packet, sock = self.request
        address, port = self.server.server_address
        query = dns.message.from_wire(packet)
        question = query.question[0]
        response = dns.message.make_response(query, recursion_available=True)
        if not str(question.name).endswith(f".{ZONES[port]}"):
            response.set_rcode(dns.rcode.REFUSED)
        elif question.rdtype == dns.rdatatype.A:
            response.answer.append(dns.rrset.from_text(question.name, 0, "IN", "A", address))
        sock.sendto(response.to_wire(), self.client_address)


class _WebServer(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def handle_error(self, request, client_address) -> None:
        """A change may cut a connection, which its observer reports."""


@contextmanager
def web_and_names(netns: str, address: str) -> Iterator[None]:
    """Serve DNS, and HTTP whose answer is the client's address."""

    def bind() -> list[socketserver.BaseServer]:
        return [_WebServer((address, WEB_PORT), _SourceEcho), *(socketserver.UDPServer((address, port), _Names) for port in ZONES)]

    with ExitStack() as stack:
        for server in call_in(netns, bind):
            stack.enter_context(server)
            threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
            stack.callback(server.shutdown)
        yield


@contextmanager
def routers(netns: str, net: str, directory: Path) -> Iterator[None]:
    """Learn routes by BGP: as AS 64513 at the host's address, and as AS 64514 with a password at a second one.

    One bird has only one session with each neighbour, so there are two, each with its own routing table.
    """
    ip = ["nsenter", f"--net={netns}", "ip"]
    subprocess.run([*ip, "address", "add", f"{net}.30/24", "dev", "eth0"], check=True)
    with ExitStack() as stack:
        for table, address, asn, password in ((1, f"{net}.13", 64513, ""), (2, f"{net}.30", 64514, 'password "secret";')):
            (directory / f"{asn}.conf").write_text(ROUTER.format(net=net, table=table, address=address, asn=asn, password=password))
            subprocess.run([*ip, "rule", "add", "lookup", str(table)], check=True)
            stack.enter_context(_running(netns, directory, "bird", "-f", "-c", f"{asn}.conf", "-s", f"{asn}.socket"))
        yield


@contextmanager
def etcd(netns: str, address: str, directory: Path) -> Iterator[None]:
    """Serve etcd on port 2379, and with TLS on 2479."""
    urls = f"http://{address}:2379,https://{address}:2479"
    flags = [f"--listen-client-urls={urls}", f"--advertise-client-urls={urls}", "--cert-file=tls.crt", "--key-file=tls.key"]
    with _running(netns, directory, etcd_process.program(), "--trusted-ca-file=tls.crt", *flags):
        yield


def write_certificate(directory: Path, address: str) -> None:
    """Write tls.crt and tls.key, which serve as authority, server and client alike."""
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "tls.key"]
    subject = ["-subj", "/CN=outside", "-addext", f"subjectAltName=IP:{address}"]
    subprocess.run(["openssl", "req", "-x509", *key, *subject, "-out", "tls.crt"], cwd=directory, capture_output=True, check=True)


@contextmanager
def _running(netns: str, directory: Path, *command: str) -> Iterator[None]:
    words = ["setpriv", "--pdeathsig=KILL", "nsenter", f"--net={netns}", *command]
    with (directory / f"{Path(command[0]).name}.log").open("a") as log:
        process = subprocess.Popen(words, cwd=directory, stdout=log, stderr=log, env={**os.environ, "ETCD_UNSUPPORTED_ARCH": ""})
    try:
        yield
    finally:
        process.kill()
        patience.communicate(process, 30)
