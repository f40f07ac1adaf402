"""The gateway on hosts: one line in the server's cluster file, a pool of addresses, and a client on the same link."""

from collections.abc import Iterator

import pytest

from moorings_labs.cluster import run
from moorings_testing.waiting import until

from .hosts import CLUSTER, MOORINGS, NODE, READY, SERVER, Hosts, start_node

pytestmark = [pytest.mark.node, pytest.mark.timeout(180)]
ADDRESS = "198.18.7.100"
GATEWAY = f"""
gateway: {{backend: haproxy, parameters: {{issuer: local}}}}
cloud: {{backend: metal, parameters: {{pools: [{ADDRESS}/32]}}}}
"""
SHOP = """
apiVersion: v1
kind: Pod
metadata: {name: shop, labels: {app: shop}}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - {name: main, image: "moorings.dev/busybox:1", command: [sh, -c, "echo shop > /index.html; exec httpd -f -p 80 -h /"]}
"""


@pytest.fixture
def hosts(tmp_path) -> Iterator[Hosts]:
    made = Hosts(tmp_path)
    yield made
    made.close()


async def test_an_ingress_is_served_over_https_at_the_address_of_its_status(hosts):
    data, credentials, ca = hosts.directory / "data", hosts.directory / "credentials", hosts.directory / "local-ca.crt"
    (hosts.directory / "cluster.yaml").write_text(CLUSTER + GATEWAY)
    hosts.start("server", *MOORINGS, "server", *hosts.server_flags)
    hosts.kubectl_until("ok", "get", "--raw", "/readyz")
    run([*MOORINGS, "credentials", "node-1", "--address", NODE, "--server", SERVER, "--data", str(data), "--out", str(credentials)])
    start_node(hosts, credentials)
    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")
    hosts.kubectl("apply", "-f", "-", stdin=SHOP)
    hosts.kubectl("expose", "pod", "shop", "--port=80")
    hosts.kubectl("create", "ingress", "shop", "--rule=shop.example/*=shop:80,tls=shop-tls")
    hosts.kubectl_until(ADDRESS, "get", "ingress", "shop", "-o", "jsonpath={.status.loadBalancer.ingress[0].ip}")
    ca.write_text(hosts.kubectl("get", "configmap", "local-ca", "-n", "moorings-gateway", "-o", r"jsonpath={.data.ca\.crt}"))
    curl = hosts.on("server", "curl", "--silent", "--max-time", "2", "--noproxy", "*", "--connect-to", f"::{ADDRESS}:", "--cacert", str(ca))
    await until(lambda: run([*curl, "https://shop.example/"], check=False).stdout == "shop\n", "the shop over HTTPS", timeout=60)
    assert run([*curl, "--location", "http://shop.example/"]).stdout == "shop\n"
    hosts.kubectl("delete", "pod", "shop")
