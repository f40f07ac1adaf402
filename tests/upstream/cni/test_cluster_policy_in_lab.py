"""The guide's ClusterNetworkPolicy on a lab with the published CRD: names through the cluster's DNS, and both kinds of trace."""

import re
from pathlib import Path

import pytest
import yaml

from tests.conformance_policy.__main__ import CRD
from tests.e2e.lab import places
from tests.e2e.lab.test_policy import fetches, trace

pytestmark = pytest.mark.lab
GUIDE = Path(__file__).parents[3] / "docs/guides/cluster-network-policy.md"
HEADLESS = """
apiVersion: v1
kind: Service
metadata: {name: served}
spec: {clusterIP: None, selector: {app: served}}
"""


def test_a_name_opens_its_address_and_traces_name_the_rule(lab, namespace, request):
    name = f"served.{namespace}.svc.cluster.local"
    policy = yaml.safe_load(re.search(r"```yaml\n(.*?)```", GUIDE.read_text(), re.DOTALL)[1])
    dns, _, sites, others = policy["spec"]["egress"]
    sites |= {"to": [{"domainNames": [name]}], "protocols": [{"tcp": {"destinationPort": {"number": 8080}}}]}
    policy["spec"]["egress"] = [dns, sites, others]
    lab.kubectl("apply", "--server-side", "-f", str(CRD))
    lab.kubectl("label", "namespace", namespace, "tenant=true")
    lab.apply(yaml.safe_dump(policy))
    request.addfinalizer(lambda: lab.kubectl("delete", "clusternetworkpolicy", "tenant-egress"))
    lab.apply(places.web("served", server="node-2") + places.web("asks", client="node-1") + HEADLESS, namespace)
    server, client = places.pods(lab, namespace, "server", "client")
    assert not fetches(client, server.address, 8080)

    rule = "rule {} of ClusterNetworkPolicy tenant-egress (Admin, priority 10)"
    denied = trace(lab, namespace, "client", "server", "8080")
    assert denied.returncode == 1 and f"denied by {rule.format('everything-else')}" in denied.stdout
    allowed = trace(lab, namespace, "client", "server", "8080", "--domain-name", name)
    assert allowed.returncode == 0 and f"accepted by {rule.format('sites')}" in allowed.stdout
    packet = lab.moorings("trace", f"{namespace}/pod/client", f"{server.address}:8080", check=False)
    assert f"egress denied by {rule.format('everything-else')}" in packet.stdout, packet.stdout + packet.stderr

    lab.wait_for("the name", lambda: server.address in lab.exec("client", "nslookup", name, namespace=namespace, check=False).stdout)
    assert fetches(client, server.address, 8080, patience=10)
