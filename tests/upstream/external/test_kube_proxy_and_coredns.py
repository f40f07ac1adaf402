"""The steps of docs/guides/services.md with the manifests of proxy/deploy, whose images are made of upstream's programs."""

import re
from pathlib import Path

import pytest

from moorings_labs.image.image_archive import Image, write_archive
from moorings_labs.pytest_plugin import temporary_lab
from tests.conformance.images import _program, _with_libraries
from tests.differential.peers import UPSTREAM
from tests.e2e.lab import places
from tests.e2e.swaps.network_lab import NetworkLab
from tests.e2e.swaps.services_lab import (
    DNS_IP,
    DOMAIN,
    NODES,
    PODS,
    WEB_IP,
    WEB_NAME,
    cluster_file,
    lossless_traffic,
    proxy_tables,
    refusal,
    swap_with_kills,
    workload,
)

pytestmark = [pytest.mark.oracle, pytest.mark.lab, pytest.mark.timeout(900)]
ROOT = Path(__file__).parents[3]


def deploy(lab, directory, name, domain=DOMAIN):
    """Apply a manifest, wait for its pods, and return it."""
    text = (ROOT / f"proxy/deploy/{name}.yaml").read_text()
    files = {"coredns": UPSTREAM / name}
    if name == "kube-proxy":
        files = {"usr/local/bin/kube-proxy": UPSTREAM / name} | _with_libraries({"usr/sbin/nft": _program("nft")})
    if not (archive := directory / f"{name}.tar").exists():
        write_archive(archive, Image((re.search(r"image: (\S+)", text)[1],), files=files))
        lab.moorings("image", "load", str(archive))
    api = lab.get("endpointslice", "kubernetes")
    text = text.replace("API_SERVER", f"https://{api['endpoints'][0]['addresses'][0]}:{api['ports'][0]['port']}")
    text = text.replace("POD_CIDRS", PODS).replace("cluster.local", domain).replace("/etc/resolv.conf", "127.0.0.1:5300")
    lab.apply(text, "kube-system")
    lab.kubectl("rollout", "status", "daemonset" if name == "kube-proxy" else "deployment", name, "-n", "kube-system", "--timeout=80s")
    return text


def remove(lab, manifest, app):
    lab.kubectl("delete", "-f", "-", stdin=manifest)
    lab.wait_for("its pods end", lambda: not lab.get("pods", "-n", "kube-system", "-l", f"k8s-app={app}")["items"], 60)


def dns_endpoints(lab):
    slices = lab.get("endpointslices", "-n", "kube-system", "-l", "kubernetes.io/service-name=kube-dns")["items"]
    return {endpoint["addresses"][0] for piece in slices for endpoint in piece.get("endpoints") or ()}


def test_both_ports_are_handed_over_and_taken_back_under_traffic(tmp_path):
    with temporary_lab(cluster_file()) as lab:
        misconfigured = deploy(lab, tmp_path, "coredns", "cluster.local")
        assert f"does not resolve kubernetes.default.svc.{DOMAIN}" in refusal(lab, "dns", "external")
        remove(lab, misconfigured, "kube-dns")
        with lossless_traffic(lab):
            coredns = deploy(lab, tmp_path, "coredns")
            swap_with_kills(lab, "dns", "external")
            lab.moorings("swap", "dns", "external")
            assert dns_endpoints(lab) == {pod["status"]["podIP"] for pod in lab.get("pods", "-n", "kube-system")["items"]}

            kube_proxy = deploy(lab, tmp_path, "kube-proxy")
            lab.moorings("swap", "proxy", "external")
            assert [proxy_tables(lab, node) for node in NODES] == [{"kube-proxy"}] * 2

            lab.moorings("swap", "dns", "builtin")
            assert dns_endpoints(lab) == {places.node(lab, node).address for node in NODES}
            remove(lab, coredns, "kube-dns")

            lab.moorings("swap", "proxy", "nftables")
            remove(lab, kube_proxy, "kube-proxy")
            for node in NODES:
                lab.node(node, "nft", "delete table ip kube-proxy; delete table ip6 kube-proxy")
            assert [proxy_tables(lab, node) for node in NODES] == [{"moorings_proxy"}] * 2
            lab.wait_for("the health port", lambda: lab.kubectl("get", "--raw", "/api/v1/nodes/node-1:10256/proxy/healthz").stdout)


def test_connections_through_kube_proxy_survive_network_swaps(tmp_path):
    with temporary_lab(cluster_file()) as lab:
        deploy(lab, tmp_path, "kube-proxy")
        net = NetworkLab(lab, 2)
        lab.moorings("swap", "proxy", "external")
        with net.lossless():
            for backend in ("routed", "vxlan"):
                net.swap(backend)


def test_a_cluster_is_born_without_proxy_and_dns(tmp_path):
    with temporary_lab(cluster_file("none", "external")) as lab:
        assert proxy_tables(lab, "node-1") == dns_endpoints(lab) == set()
        deploy(lab, tmp_path, "kube-proxy")
        deploy(lab, tmp_path, "coredns")
        lab.apply((ROOT / "proxy/deploy/kube-dns.yaml").read_text().replace("10.96.0.10", DNS_IP), "kube-system")
        workload(lab)
        lab.wait_for("the name", lambda: WEB_IP in lab.exec("client", "nslookup", "-type=a", WEB_NAME, check=False).stdout)
        for node in NODES:
            rules = ("nft", "list", "table", "ip", "kube-proxy")
            lab.wait_for("kube-proxy has both endpoints", lambda: all(lab.pod_ip(pod) in lab.node(node, *rules) for pod in ("one", "two")))  # noqa: B023
        with lossless_traffic(lab):
            lab.moorings("swap", "dns", "builtin")
            lab.moorings("swap", "dns", "none")
            lab.moorings("swap", "proxy", "nftables")
            swap_with_kills(lab, "dns", "builtin")
            swap_with_kills(lab, "services", "external")
        assert [proxy_tables(lab, node) for node in NODES] == [{"kube-proxy"}] * 2


def test_a_dns_handover_that_fails_its_verification_is_rolled_back_in_both_directions(tmp_path):
    def service():
        return lab.get("service", "kube-dns", "-n", "kube-system")["spec"], dns_endpoints(lab)

    firewall = f"table ip site {{ chain out {{ type filter hook output priority raw; ip daddr {DNS_IP} drop; }}; }}"
    with temporary_lab(cluster_file()) as lab:
        deploy(lab, tmp_path, "coredns")
        with lossless_traffic(lab):
            for backend in ("external", "builtin"):
                before = service()
                lab.node("node-2", "nft", firewall)
                assert f"node-2: the DNS server at {DNS_IP}" in refusal(lab, "dns", backend)
                assert service() == before
                lab.node("node-2", "nft", "delete table ip site")
                swap_with_kills(lab, "dns", backend, "server")
                assert service() != before
