"""What a test's machine reaches: a resolver and a registry on its loopback, a host in its LAN, a proxy, and a Docker Hub.

The hub is the real `docker-registry`, set up as Docker Hub is: TLS, a token even for anonymous pulls, and blobs by redirect to another
host. Its certificates come from a company's CA, as behind a proxy that inspects TLS. Source: distribution, docs/spec/auth/{token,jwt}.md.
"""

import base64
import json
import ssl
import threading
import time
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler
from socketserver import BaseRequestHandler, ThreadingTCPServer, UDPServer
from urllib.parse import parse_qs, urlsplit

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
import jwt

from moorings_core.base.pki.authority import Authority
from moorings_core.kernel.namespaces import call_in

from . import images
from .machine import ROUTER

REGISTRY = "203.0.113.1"
AUTH = "203.0.113.2"
CDN = "203.0.113.3"
HUB = {"registry-1.docker.io": REGISTRY, "mirror.example": REGISTRY, "auth.docker.io": AUTH, "cdn.example": CDN}
REFUSING = "127.0.0.9"
"""A resolver at this address refuses all questions"""
CREDENTIALS = "me:secret"
"""For the proxy, and for repositories below private/"""


class World(ExitStack):
    def __init__(self, machine):
        super().__init__()
        self.machine = machine
        self.netns = str(machine.path("/run/netns/world"))
        self.names = {"wiki.corp.example": ROUTER, **HUB}
        self.questions = []
        self.downloads = []
        """The digests that the hub has served"""
        self.rate_limited = False
        self.flowing = threading.Event()
        """While it is clear, blobs of over 4 MiB stop halfway"""
        self.flowing.set()
        self.callback(self.flowing.set)

    def start_lan(self):
        self.resolver("127.0.0.53")
        self.page(self.netns, ("0.0.0.0", 80), "wiki")

    def resolver(self, address):
        return self._serve(self.machine.netns, UDPServer, (address, 53), _Dns)

    def page(self, netns, address, text):
        self._serve(netns, ThreadingTCPServer, address, _Page).text = text

    def start_registries(self):
        """Start the hub, and a plain registry with the same images on the machine's localhost:5000."""
        directory = self.machine.directory
        authority = Authority.create("Example Corp")
        self.ca = authority.certificate.write(directory, "corp-ca")[0]
        self.certificate = authority.issue("hub", hosts=list(HUB))
        certificate, key = self.certificate.write(directory, "hub")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.machine.run("; ".join(f"ip -n world address add {address} dev lo" for address in (REGISTRY, AUTH, CDN)))
        self._serve(self.netns, ThreadingTCPServer, (AUTH, 443), _Tokens, tls)
        self._serve(self.netns, ThreadingTCPServer, (CDN, 443), _Blobs, tls)
        local = {"version": 0.1, "storage": {"filesystem": {"rootdirectory": f"{directory}/images"}}, "http": {"addr": "127.0.0.1:5000"}}
        hub = local | {
            "http": {"addr": f"{REGISTRY}:443", "tls": {"certificate": str(certificate), "key": str(key)}},
            "auth": {"token": {"realm": "https://auth.docker.io/token", "service": "hub", "issuer": "hub", "rootcertbundle": str(self.ca)}},
            "middleware": {"storage": [{"name": "redirect", "options": {"baseurl": "https://cdn.example"}}]},
        }
        self._daemon("local", "", "docker-registry serve", json.dumps(local), "127.0.0.1:5000")
        self._daemon("hub", "ip netns exec world", "docker-registry serve", json.dumps(hub), f"{REGISTRY}:443")

    def require_proxy(self):
        """Hide the hub behind a proxy in the LAN that wants a password; return its URL."""
        self.names = {"wiki.corp.example": ROUTER, "proxy.corp.example": ROUTER}
        hosts = "".join(f"{address} {name}\n" for name, address in HUB.items())
        self.machine.run("mkdir -p /etc/netns/world; cat >/etc/netns/world/hosts", stdin=hosts)
        self.machine.run("ip netns exec world iptables -A INPUT -i lan -d 203.0.113.0/24 -j DROP")
        configuration = f"Listen {ROUTER}\nPort 3128\nBasicAuth {CREDENTIALS.replace(':', ' ')}\n"
        self._daemon("proxy", "ip netns exec world", "tinyproxy -d -c", configuration, f"{ROUTER}:3128")
        return f"http://{CREDENTIALS}@proxy.corp.example:3128"

    def start_local_proxy(self):
        """Start a proxy on the machine's loopback that passes everything to the LAN's, as cntlm does; return its URL."""
        configuration = f"Listen 127.0.0.1\nPort 3129\nUpstream http {CREDENTIALS}@{ROUTER}:3128\n"
        self._daemon("local-proxy", "", "tinyproxy -d -c", configuration, "127.0.0.1:3129")
        return "http://laptop:3129"

    def push(self, repository, layers, command=()):
        return call_in(self.machine.netns, lambda: images.push(f"http://127.0.0.1:5000/v2/{repository}", layers, command))

    def _daemon(self, name, wrapper, command, configuration, address):
        """It ends with the machine's PID namespace."""
        (self.machine.directory / f"{name}.conf").write_text(configuration)
        self.machine.run(f"{wrapper} {command} {name}.conf >{name}.log 2>&1 &")
        self.machine.wait(f"cat {name}.log; {wrapper} ss -Hltn | grep -F {address}")

    def _serve(self, netns, kind, address, handler, tls=None):
        server = self.enter_context(call_in(netns, lambda: kind(address, handler)))
        server.daemon_threads = True
        server.world = self
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.callback(server.shutdown)
        return server


class _Dns(BaseRequestHandler):
    def handle(self):
        packet, sock = self.request
        answer = dns.message.make_response(dns.message.from_wire(packet), recursion_available=True)
        (question,) = answer.question
        name = question.name.to_text(omit_final_dot=True)
        self.server.world.questions.append((self.server.server_address[0], name))
        if self.server.server_address[0] == REFUSING:
            answer.set_rcode(dns.rcode.REFUSED)
        elif name not in self.server.world.names:
            answer.set_rcode(dns.rcode.NXDOMAIN)
        elif question.rdtype == dns.rdatatype.A:
            answer.answer.append(dns.rrset.from_text(question.name, 30, "IN", "A", self.server.world.names[name]))
        sock.sendto(answer.to_wire(), self.client_address)


class _Page(BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer(self.server.text.encode())

    def answer(self, body, status=200):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[: len(body) // 2])
        if len(body) > 4 << 20:
            self.server.world.flowing.wait()
        self.wfile.write(body[len(body) // 2 :])


class _Tokens(_Page):
    def do_POST(self):
        """A server without OAuth 2."""
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(b"", 404)

    def do_GET(self):
        is_owner = self.headers["Authorization"] == f"Basic {base64.b64encode(CREDENTIALS.encode()).decode()}"
        names = [scope.split(":")[1] for scope in parse_qs(urlsplit(self.path).query)["scope"]]
        access = [{"type": "repository", "name": name, "actions": ["pull"]} for name in names if is_owner or "private/" not in name]
        claims = {"iss": "hub", "aud": "hub", "exp": int(time.time()) + 300, "access": access}
        certificate = self.server.world.certificate
        chain = [base64.b64encode(ssl.PEM_cert_to_DER_cert(certificate.cert_pem.decode())).decode()]
        self.answer(json.dumps({"token": jwt.encode(claims, jwt.Key.load(certificate.key_pem, "ES256"), "ES256", {"x5c": chain})}).encode())


class _Blobs(_Page):
    def do_GET(self):
        world = self.server.world
        if "Authorization" in self.headers:
            self.answer(b"Only one auth mechanism allowed", 400)  # as S3 answers a signed URL
        elif world.rate_limited:
            self.answer(b'{"errors": [{"code": "TOOMANYREQUESTS", "message": "You have reached your pull rate limit"}]}', 429)
        else:
            world.downloads.append(f"sha256:{self.path.split('/')[-2]}")
            self.answer((world.machine.directory / "images" / self.path.lstrip("/")).read_bytes())
