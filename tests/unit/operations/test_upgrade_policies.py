"""`moorings upgrade plan` names the objects that rely on the gateway or a pod passing for a node, and no others."""

import pytest

from moorings_core.base.release import THIRD_VERSION, VERSION
from moorings_core.clusters.upgrades.upgrade_actions import required_actions
from moorings_core.clusters.upgrades.upgrade_plan import _usage
from moorings_core.clusters.upgrades.upgrade_policies import PolicyUsage
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.gateway import NAMESPACE, SERVED_PORTS
from moorings_testing.api import in_memory_api
from tests.support.policy_objects import ALL, cluster_policy, rule, tcp


def made(kind, spec, api="v1", namespace="default", **metadata):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": "web", "namespace": namespace, **metadata}, "spec": spec}


def policy(direction, *peers, port=None):
    ports = [{"protocol": "TCP", "port": port}] if port else []
    rules = [{"from" if direction == "ingress" else "to": list(peers), "ports": ports}] if peers else []
    return made("NetworkPolicy", {"podSelector": {}, "policyTypes": [direction.title()], direction: rules}, "networking.k8s.io/v1")


NODE = made("Node", {"podCIDRs": ["10.64.0.0/24"]}, namespace="", annotations={SERVED_PORTS: "20000"})
NODE["status"] = {"addresses": [{"type": "InternalIP", "address": "192.0.2.1"}]}
CONTAINER = {"name": "web", "image": "web", "ports": [{"name": "http", "containerPort": 8080, "protocol": "TCP"}]}
POD = made("Pod", {"nodeName": "web", "containers": [CONTAINER]}, labels={"app": "web"})
PORT = {"port": 80, "targetPort": "http", "protocol": "TCP"}
SERVICE = made("Service", {"selector": {"app": "web"}, "ports": [PORT]})
NODE_PORT = made("Service", {"type": "NodePort", "selector": {"app": "web"}, "ports": [PORT | {"nodePort": 30080}]})
INGRESS = made("Ingress", {"defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}}, "networking.k8s.io/v1")
MIRROR = made("HTTPRoute", {"rules": [{"filters": [{"requestMirror": {"backendRef": {"name": "web", "port": 80}}}]}]})
AUTH = made("Ingress", {}, annotations={"nginx.ingress.kubernetes.io/auth-url": "http://db.vault.svc/"})
ORIGIN = {"group": "networking.k8s.io", "kind": "Ingress", "namespace": "default"}
GRANT = made("ReferenceGrant", {"from": [ORIGIN], "to": [{"group": "", "kind": "Service"}]}, namespace="vault")
LABELS = {"kubernetes.io/metadata.name": NAMESPACE}
GATEWAY = {"namespaceSelector": {"matchLabels": LABELS}}
NODES = {"ipBlock": {"cidr": "192.0.2.0/24"}}
DENY = rule("Deny", "from", ALL)


def cluster(**rules):
    return {"cluster_policies": [cluster_policy("wide", "Admin", 1, ALL, rules)], "services": [NODE_PORT]}


CASES = [
    ({"routes": [AUTH]}, "create a ReferenceGrant in vault"),
    ({"routes": [AUTH], "grants": [GRANT]}, None),
    ({"routes": [AUTH], "nodes": []}, None),
    ({"policies": [policy("ingress")]}, "Ingress default/web has backends"),
    ({"policies": [policy("ingress")], "routes": [MIRROR]}, "HTTPRoute default/web has backends"),
    ({"policies": [policy("ingress", GATEWAY, port=80)]}, "Ingress default/web has backends"),
    ({"policies": [policy("ingress", GATEWAY, port=8080)]}, None),
    ({"policies": [policy("ingress", NODES, port="http")]}, None),
    ({"policies": [policy("ingress", NODES)], "services": [NODE_PORT]}, "admit them by a selector"),
    ({"policies": [policy("ingress", {"ipBlock": {"cidr": "0.0.0.0/0"}})], "services": [NODE_PORT]}, None),
    ({"policies": [policy("egress")]}, "call an Ingress or Gateway"),
    ({"policies": [policy("egress", GATEWAY)]}, None),
    ({"policies": [policy("egress", NODES)], "services": [NODE_PORT]}, "NetworkPolicy default/web allows egress to nodes"),
    ({"policies": [policy("egress", NODES, port=20000)], "services": [NODE_PORT]}, None),
    (cluster(ingress=[DENY]), "wide will deny ingress from the gateway"),
    (cluster(ingress=[rule("Pass", "from", {"namespaces": {"matchLabels": LABELS}}), DENY]), None),
    (cluster(egress=[rule("Accept", "to", {"nodes": {}}, tcp(30080))]), "wide allows egress to nodes"),
    (cluster(egress=[rule("Accept", "to", {"nodes": {}}, tcp(53))]), None),
]


@pytest.mark.parametrize(("objects", "expected"), CASES)
def test_an_object_is_named_only_if_it_may_stop_working(objects, expected):
    namespace = {"metadata": {"name": NAMESPACE, "labels": LABELS}}
    usual = {"nodes": [NODE], "namespaces": [namespace], "pods": [POD], "services": [SERVICE], "routes": [INGRESS]}
    actions = list(PolicyUsage(**usual | objects).actions())
    assert len(actions) == bool(expected), actions
    assert all(expected in action for action in actions)


@pytest.mark.slow
async def test_the_plan_reads_the_objects_and_names_them_until_the_upgrade():
    async with in_memory_api() as api:
        await api.create(POD, SERVICE, INGRESS, policy("ingress"))
        usage = await _usage(api.client, ClusterConfig(), "", "sqlite", [NODE])
    assert any("Ingress default/web has backends" in action.text for action in required_actions([THIRD_VERSION], usage))
    assert not list(required_actions([VERSION], usage))
