"""cert-manager by its chart: certificates from an ACME server that checks HTTP-01 challenges through the gateway, and their renewal."""

import base64
import json
from contextlib import closing

import pytest
from cryptography import x509

from moorings_labs.image.image_archive import Image
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places

from . import pebble
from .pebble import Pebble, ask, connect

pytestmark = [pytest.mark.lab, pytest.mark.charts, pytest.mark.timeout(480)]
CLUSTER = """
cloud: {backend: metal}
gateway: {backend: haproxy}
lab:
  profile: fast
  nodes:
  - {name: server, roles: [server]}
  - {count: 2, cpu: 2, memory: 1Gi}
"""
VALUES = {
    "crds": {"enabled": True},
    "startupapicheck": {"enabled": False},
    "config": {
        "apiVersion": "controller.config.cert-manager.io/v1alpha1",
        "kind": "ControllerConfiguration",
        "gatewayAPI": {"enabled": True},
        "acmeHTTP01Config": {"solverNameservers": [pebble.NAMESERVER]},
    },
}
SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80, targetPort: web}]}
"""
INGRESS = """
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, annotations: {cert-manager.io/cluster-issuer: by-ingress}}
spec:
  tls: [{hosts: [shop.example], secretName: shop}]
  rules:
  - host: shop.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}
"""
GATEWAY = """
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: shop, annotations: {cert-manager.io/cluster-issuer: by-route}}
spec:
  gatewayClassName: moorings
  listeners:
  - {name: http, protocol: HTTP, port: 80}
  - {name: https, protocol: HTTPS, port: 443, hostname: store.example, tls: {certificateRefs: [{name: shop}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec:
  parentRefs: [{name: shop, sectionName: https}]
  rules: [{backendRefs: [{name: shop, port: 80}]}]
"""


@pytest.fixture(scope="module")
def lab(request):
    """A lab with a gateway, in place of the session's."""
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.fixture(scope="module")
def authority(lab, program, load, install):
    """cert-manager, and a Pebble whose own certificate it has issued."""
    built = program("cert-manager")
    for name in ("controller", "cainjector", "webhook", "acmesolver"):
        load(Image((f"quay.io/jetstack/cert-manager-{name}:v0.0.0",), (), (f"/{name}",), {name: built}, user="1000"))
    load(pebble.image())
    install("cert-manager", built.with_name("cert-manager-chart"), "cert-manager", VALUES)
    # What the chart's startupapicheck waits for: cainjector has told the API server whom to trust.
    lab.wait_for("the webhook", lambda: lab.kubectl("create", "-f", "-", stdin=issuer("self-signed", {"selfSigned": {}})), timeout=60)
    return Pebble.start(lab)


def issuer(name: str, spec: dict) -> str:
    return json.dumps({"apiVersion": "cert-manager.io/v1", "kind": "ClusterIssuer", "metadata": {"name": name}, "spec": spec})


def add_acme_issuer(lab, authority: Pebble, name: str, http01: dict) -> None:
    acme = {"server": pebble.DIRECTORY, "privateKeySecretRef": {"name": name}, "solvers": [{"http01": http01}]}
    lab.apply(issuer(name, {"acme": acme | {"caBundle": base64.b64encode(authority.certificate.encode()).decode()}}))
    lab.kubectl("wait", "--for=condition=Ready", f"clusterissuer/{name}", "--timeout=60s")


def issued_serial(lab, namespace: str, revision: int) -> int:
    """Wait for a revision of the certificate, and return the serial number in its Secret."""
    lab.wait_for("the Certificate", lambda: lab.get("certificate", "shop", "-n", namespace))
    lab.kubectl("wait", f"--for=jsonpath={{.status.revision}}={revision}", "certificate/shop", "-n", namespace, "--timeout=85s")
    chain = base64.b64decode(lab.get("secret", "shop", "-n", namespace)["data"]["tls.crt"])
    return x509.load_pem_x509_certificate(chain).serial_number


def renew(lab, namespace: str) -> None:
    """Set the condition that `cmctl renew` sets."""
    condition = {"type": "Issuing", "status": "True", "reason": "ManuallyTriggered"}
    patch = json.dumps([{"op": "add", "path": "/status/conditions/-", "value": condition}])
    lab.kubectl("patch", "certificate/shop", "-n", namespace, "--subresource=status", "--type=json", "-p", patch)


def check_issue_and_renewal(lab, namespace: str, authority: Pebble, host: str, address: str) -> None:
    lab.apply(places.web("shop", one="node-1") + SERVICE, namespace)
    lab.wait_ready("one", namespace=namespace)
    authority.resolve(host, address)
    root = authority.root()
    with places.outside(lab) as outside:

        def serves(serial: int) -> bool:
            try:
                with closing(connect(outside, address, 443, host, root)) as fresh:
                    return int(fresh.sock.getpeercert()["serialNumber"], 16) == serial and ask(fresh, "/name") == "one\n"
            except OSError:
                return False

        first = issued_serial(lab, namespace, 1)
        lab.wait_for("the first certificate at the gateway", lambda: serves(first))
        with closing(connect(outside, address, 443, host, root)) as kept:
            assert ask(kept, "/name") == "one\n"
            renew(lab, namespace)
            second = issued_serial(lab, namespace, 2)
            assert second != first
            lab.wait_for("the renewed certificate at the gateway", lambda: serves(second))
            assert ask(kept, "/name") == "one\n"


def test_a_self_signed_issuer_issues(lab, authority):
    names = x509.load_pem_x509_certificate(authority.certificate.encode()).extensions.get_extension_for_class(x509.SubjectAlternativeName)
    assert names.value.get_values_for_type(x509.DNSName) == [pebble.HOST]
    lab.kubectl("wait", "--for=condition=Ready", "certificate/pebble", "-n", pebble.NAMESPACE, "--timeout=30s")


def test_an_ingress_gets_a_certificate_and_its_renewal(lab, namespace, authority):
    add_acme_issuer(lab, authority, "by-ingress", {"ingress": {"ingressClassName": "moorings"}})
    lab.apply(INGRESS, namespace)
    balancer = lab.wait_for("an address", lambda: lab.get("ingress", "shop", "-n", namespace)["status"]["loadBalancer"].get("ingress"))
    check_issue_and_renewal(lab, namespace, authority, "shop.example", balancer[0]["ip"])


def test_a_gateway_gets_a_certificate_and_its_renewal(lab, namespace, authority):
    parent = {"kind": "Gateway", "name": "shop", "namespace": namespace, "sectionName": "http"}
    add_acme_issuer(lab, authority, "by-route", {"gatewayHTTPRoute": {"parentRefs": [parent]}})
    lab.apply(GATEWAY, namespace)
    addresses = lab.wait_for("an address", lambda: lab.get("gateway", "shop", "-n", namespace)["status"].get("addresses"))
    check_issue_and_renewal(lab, namespace, authority, "store.example", addresses[0]["value"])
