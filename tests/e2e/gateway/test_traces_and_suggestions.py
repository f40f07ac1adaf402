"""From flows to policies with real traffic, and what the three trace commands then say."""

import json

import pytest

from tests.e2e.lab import places
from tests.e2e.lab.test_flows import started, viewer_kubeconfig, wait_for_flow, watching
from tests.e2e.lab.test_policy import SERVICE, denied, fetches

pytestmark = [pytest.mark.lab, pytest.mark.long]
FILE = """
gateway: {backend: haproxy}
services: {dns: {hosts: {%s}}}
lab: {profile: default, nodes: [{count: 2}]}
"""
URL = "http://shop.example/name"


@pytest.fixture
def shop(make_lab):
    lab = make_lab(FILE % "")
    lab.apply(places.web("served", server="node-2") + places.web("asks", client="node-1", stranger="node-2") + SERVICE)
    lab.kubectl("create", "ingress", "shop", "--rule=shop.example/*=served:80")
    lab.wait_ready("server", "client", "stranger")
    lab.wait_for("the Ingress", lambda: gets_through_gateway(lab, "client"))
    return lab


def gets_through_gateway(lab, pod):
    url = "http://ingress.moorings-gateway.svc.cluster.local/name"
    return lab.exec(pod, "timeout", "3", "wget", "-qO-", "--header", "Host: shop.example", url, check=False).stdout == "server\n"


def says(lab, command, exit_code, *texts):
    result = lab.moorings(*command.split(), check=False)
    print(f"$ moorings {command}\n{result.stderr}{result.stdout}")
    assert result.returncode == exit_code
    assert [text for text in texts if text not in result.stdout] == []
    return result.stdout


@pytest.mark.timeout(240)
def test_suggested_policies_admit_what_was_seen_and_nothing_else(shop, tmp_path):
    lab = shop
    server, client, stranger = places.pods(lab, "default", "server", "client", "stranger")
    virtual = lab.get("service", "served")["spec"]["clusterIP"]
    viewer = viewer_kubeconfig(lab, "default", tmp_path / "kubeconfig")
    with places.outside(lab) as outside, places.echoing([outside], 7777), places.echoing([outside], 7778):
        (tmp_path / "named.yaml").write_text(FILE % f"pay.example: [{outside.address}]")
        lab.moorings("apply", "-f", str(tmp_path / "named.yaml"))

        def pays(pod, port):
            return lab.exec(pod, "timeout", "3", "nc", "pay.example", str(port), "-e", "true", check=False).returncode == 0

        lab.wait_for("the name", lambda: pays("client", 7778) and pays("stranger", 7777))
        assert fetches(stranger, virtual, patience=10)
        live = started(tmp_path / "live", "policy", "suggest", "-n", "default", "--for", "5m", "--kubeconfig", str(viewer))
        with live as (process, policies, messages), watching(lab, tmp_path / "saved", lab.kubeconfig, "-A", "-o", "json") as (_, saved):
            lab.wait_for("the watch", lambda: "watching" in messages.read_text(), 60)
            assert pays("client", 7777) and fetches(client, virtual, patience=10) and gets_through_gateway(lab, "client")
            wait_for_flow(lab, saved, peerKind="gateway", direction="Ingress")
            wait_for_flow(lab, saved, peerKind="gateway", direction="Egress")
            wait_for_flow(lab, saved, peerKind="node", peerNode="node-2")
            from_file = says(lab, f"policy suggest -n default -f {saved}", 0, "# pay.example")
            process.terminate()
            assert process.wait(30) == 0
            assert policies.read_text() == from_file

            lab.apply(from_file)
            lab.wait_for("both nodes' rules", lambda: denied(stranger, virtual) and not pays("client", 7778))
            wait_for_flow(lab, saved, verdict="dropped", domainName="pay.example", peerKind="outside")
        assert pays("client", 7777) and fetches(client, virtual, patience=10) and gets_through_gateway(lab, "client")
        assert not pays("stranger", 7777)
        assert not fetches(server, client.address, 8080)
        assert not gets_through_gateway(lab, "stranger")


@pytest.mark.timeout(240)
def test_traces_follow_services_and_the_gateway(shop):
    lab = shop
    virtual = lab.get("service", "served")["spec"]["clusterIP"]
    says(lab, f"trace client {URL}", 0, "to the gateway:", "to a backend:", "Ingress/default/shop", "entering default/server: allowed")
    says(lab, "trace client moorings-gateway/svc/ingress:80", 0, "trace a URL")
    says(lab, "trace client svc/served --computed", 0, "no packet was sent", "translates the ClusterIP to default/server")
    says(lab, "trace 203.0.113.9 http://other.example --computed", 1, "404")
    says(lab, f"gateway trace {URL}", 0)

    spec = {"podSelector": {"matchLabels": {"app": "served"}}}
    lab.apply(json.dumps({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"}, "spec": spec}))
    (client,) = places.pods(lab, "default", "client")
    lab.wait_for("the policy", lambda: denied(client, virtual))
    for command in (f"policy trace client {virtual} 80", f"gateway trace {URL}", f"trace client {URL} --computed"):
        says(lab, command, 1, "entering default/server: denied: isolated by default/closed")
    first, second = json.loads(says(lab, f"trace client {URL} -o json", 1))["packets"]
    assert (first["outcome"], second["drop"]["names"]) == ("reached", ["default/closed"])
