"""Pebble, Let's Encrypt's ACME server for tests, in a pod beside the DNS server that it asks. Source: its README."""

from __future__ import annotations

import base64
import http.client
import json
import socket
import ssl
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel.namespaces import call_in
from moorings_labs.cluster import Cluster
from moorings_labs.image.image_archive import Image
from tests.e2e.lab import places

from .postgres_image import libraries

PROGRAMS = [Path(programs.find(name) or Path(__file__).parents[4] / "build/bin" / name) for name in ("pebble", "pebble-challtestsrv")]
NAMESPACE, HOST = "pebble", "pebble.pebble.svc"
DIRECTORY, NAMESERVER = f"https://{HOST}:14000/dir", f"{HOST}:8053"
MANIFESTS = """
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: pebble}
spec: {secretName: pebble, dnsNames: [pebble.pebble.svc], issuerRef: {kind: ClusterIssuer, name: self-signed}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: pebble}
data:
  pebble.json: |
    {"pebble": {"listenAddress": ":14000", "managementListenAddress": ":15000", "httpPort": 80, "tlsPort": 443,
                "certificate": "/tls/tls.crt", "privateKey": "/tls/tls.key"}}
---
apiVersion: v1
kind: Service
metadata: {name: pebble}
spec:
  selector: {app: pebble}
  ports: [{name: acme, port: 14000}, {name: dns, port: 8053, protocol: UDP}]
---
apiVersion: v1
kind: Pod
metadata: {name: pebble, labels: {app: pebble}}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: tls, secret: {secretName: pebble}}, {name: config, configMap: {name: pebble}}]
  containers:
  - name: acme
    image: moorings.dev/pebble:1
    command: [/pebble, -config=/config/pebble.json, "-dnsserver=127.0.0.1:8053"]
    env:
    - {name: PEBBLE_VA_NOSLEEP, value: "1"}
    - {name: PEBBLE_WFE_NONCEREJECT, value: "0"}
    - {name: PEBBLE_AUTHZREUSE, value: "0"}   # so that a renewal has a challenge, too
    volumeMounts: [{name: tls, mountPath: /tls}, {name: config, mountPath: /config}]
    readinessProbe: {tcpSocket: {port: 14000}, periodSeconds: 1}
  - name: dns
    image: moorings.dev/pebble:1
    command: [/pebble-challtestsrv, -defaultIPv4=, -defaultIPv6=, -http01=, -https01=, -tlsalpn01=]
    readinessProbe: {tcpSocket: {port: 8055}, periodSeconds: 1}
"""


def image() -> Image:
    """Return the image of both programs. Raises FileNotFoundError."""
    if not all(program.exists() for program in PROGRAMS):
        raise FileNotFoundError(f"{PROGRAMS[0]} is missing: `scripts/setup.sh tests` brings it")
    return Image(("moorings.dev/pebble:1",), files={program.name: program for program in PROGRAMS} | libraries(PROGRAMS))


def connect(place: places.Place, address: str, port: int, host: str, trusted: str = "") -> http.client.HTTPConnection:
    """Return a connection that fails rather than open again; with `trusted`, certificates in PEM, by TLS. Raises OSError."""
    stream = call_in(place.netns, lambda: socket.create_connection((address, port), timeout=10))
    connection = http.client.HTTPConnection(host)
    connection.auto_open = 0
    connection.sock = ssl.create_default_context(cadata=trusted).wrap_socket(stream, server_hostname=host) if trusted else stream
    return connection


def ask(connection: http.client.HTTPConnection, path: str, body: str | None = None) -> str:
    """Return the answer to a GET, or with a body to a POST. Raises OSError, also for another status than 200."""
    connection.request("GET" if body is None else "POST", path, body)
    answer = connection.getresponse()
    text = answer.read().decode()
    if answer.status != 200:
        raise OSError(f"{path}: {answer.status} {text}")
    return text


@dataclass(frozen=True)
class Pebble:
    """A running Pebble. certificate: that of its own ports, in PEM; it is not the root of what it issues."""

    node: places.Place
    address: str
    certificate: str

    @classmethod
    def start(cls, lab: Cluster) -> Pebble:
        """Start it, with a certificate of the ClusterIssuer `self-signed`. Raises CommandFailed."""
        lab.kubectl("create", "namespace", NAMESPACE)
        lab.wait_for("default service account", lambda: lab.get("serviceaccount", "default", "-n", NAMESPACE))
        lab.apply(MANIFESTS, NAMESPACE)
        lab.wait_ready("pebble", namespace=NAMESPACE, timeout=75)
        pod, secret = (lab.get(kind, "pebble", "-n", NAMESPACE) for kind in ("pod", "secret"))
        return cls(places.node(lab, pod["spec"]["nodeName"]), pod["status"]["podIP"], base64.b64decode(secret["data"]["tls.crt"]).decode())

    def root(self) -> str:
        """Return the root of the certificates that it issues, in PEM."""
        return self._manage(15000, "/roots/0", trusted=self.certificate)

    def resolve(self, host: str, address: str) -> None:
        """Let its DNS server answer for a name."""
        self._manage(8055, "/add-a", json.dumps({"host": host, "addresses": [address]}))

    def _manage(self, port: int, path: str, body: str | None = None, trusted: str = "") -> str:
        connection = connect(self.node, self.address, port, HOST, trusted)
        try:
            return ask(connection, path, body)
        finally:
            connection.close()
