"""The objects for all cases at once. Each kind of policy has a port of its own, so nothing changes between two cases."""

from tests.support.pods import lab_pod
from tests.support.policy_objects import cluster_policy, rule

from .model import DIMENSIONS, ENDPOINTS, NEAR, POLICIES

PORTS = {policy: 8001 + number for number, policy in enumerate(POLICIES)}
SERVICE_OFFSET, HOST_OFFSET = -1000, 1000
PROTOCOLS = DIMENSIONS["protocol"]
GATEWAY_PODS = {
    "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "moorings-gateway"}},
    "podSelector": {"matchLabels": {"app.kubernetes.io/name": "moorings-gateway"}},
}
CLUSTER_POLICY_CRD = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: clusternetworkpolicies.policy.networking.k8s.io
  annotations: {api-approved.kubernetes.io: unapproved}
spec:
  group: policy.networking.k8s.io
  scope: Cluster
  names: {kind: ClusterNetworkPolicy, plural: clusternetworkpolicies}
  versions:
  - {name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
"""


def label_of(place):
    return f"{place.node}-{'host' if place.host_network else 'pod'}"


def server_name(place, policy):
    """No policy selects an open pod, so that the short cut can serve both ends."""
    is_isolated = policy.startswith("ingress") or place.host_network
    kind = "denying" if policy == "Admin Deny" else "open"
    return f"{label_of(place)}-{'isolated' if is_isolated else kind}"


def client_name(policy):
    return policy.replace(" ", "-") if policy.startswith("egress") else "client"


def policy_name(policy):
    return "isolated" if policy.startswith("ingress") else client_name(policy)


def service_name(place, traffic_policy):
    return f"{label_of(place)}-{traffic_policy.lower()}"


def port_name(policy, protocol):
    return f"{protocol.lower()}-{PORTS[policy]}"


def host_name(place, policy):
    return f"{label_of(place)}-{PORTS[policy]}.example"


def _pod(name, node, labels, ports=(), **spec):
    container = {"command": ["sleep", "86400"], "ports": list(ports)}
    return lab_pod(name, "default", labels=labels, node=node, container=container, **spec)


def clients():
    """The hostNetwork client has the labels of the pod that may send nothing."""
    pods = [_pod(name, NEAR, {"role": "client", "name": name}) for name in sorted(set(map(client_name, POLICIES)))]
    return [*pods, _pod("host-client", NEAR, {"role": "client", "name": "egress-closed"}, hostNetwork=True)]


def servers(place):
    """The hostNetwork server has the labels of an isolated pod."""
    ports = {}
    for policy, port in PORTS.items():
        host_port = port if place.host_network else port + HOST_OFFSET
        ports.setdefault(server_name(place, policy), []).extend(
            {"name": port_name(policy, protocol), "protocol": protocol, "containerPort": port, "hostPort": host_port}
            for protocol in PROTOCOLS
        )
    for name, own_ports in ports.items():
        labels = {"role": "server", "place": label_of(place), "kind": name.rpartition("-")[2]}
        yield _pod(name, place.node, labels, own_ports, hostNetwork=place.host_network)


def service(place, traffic_policy):
    number = 2 * list(ENDPOINTS.values()).index(place) + (1 if traffic_policy == "Cluster" else 2)
    ports = [
        {
            "name": port_name(policy, protocol),
            "protocol": protocol,
            "port": port + SERVICE_OFFSET,
            "targetPort": port_name(policy, protocol),
        }
        for policy, port in PORTS.items()
        for protocol in PROTOCOLS
    ]
    spec = {
        "type": "LoadBalancer",
        "ipFamilyPolicy": "RequireDualStack",
        "selector": {"place": label_of(place)},
        "ports": ports,
        "externalIPs": [f"203.0.113.{number}", f"2001:db8::{number}"],
        "externalTrafficPolicy": traffic_policy,
        "internalTrafficPolicy": traffic_policy,
    }
    return _object("v1", "Service", service_name(place, traffic_policy), spec)


def last_service():
    """Created when all others have their endpoints, so a node that serves it has seen those."""
    ports = [{"port": 80, "targetPort": port_name("none", "TCP")}]
    spec = {"ipFamilyPolicy": "RequireDualStack", "selector": {"place": label_of(ENDPOINTS["same node"])}, "ports": ports}
    return _object("v1", "Service", "last", spec)


def ingress(place):
    rules = []
    for policy in POLICIES:
        backend = {"service": {"name": service_name(place, "Cluster"), "port": {"name": port_name(policy, "TCP")}}}
        rules.append({"host": host_name(place, policy), "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}})
    return _object("networking.k8s.io/v1", "Ingress", label_of(place), {"rules": rules})


def policies(node_addresses):
    client_pods, server_pods = ({"namespaceSelector": {}, "podSelector": {"matchLabels": {"role": role}}} for role in ("client", "server"))
    nodes = [{"ipBlock": {"cidr": f"{address}/{128 if ':' in address else 32}"}} for address in node_addresses]
    entrances = [
        {"from": peers, "ports": [{"protocol": protocol, "port": PORTS[policy]} for protocol in PROTOCOLS]}
        for policy, peers in (("ingress from pods", [client_pods, GATEWAY_PODS]), ("ingress from nodes", nodes))
    ]
    denied_ports = [{protocol.lower(): {"destinationPort": {"number": PORTS["Admin Deny"]}}} for protocol in PROTOCOLS]
    denying_pods = {"namespaceSelector": {}, "podSelector": {"matchLabels": {"kind": "denying"}}}
    denials = [rule("Deny", "from", {"pods": peer}, *denied_ports) for peer in (client_pods, GATEWAY_PODS)]
    return [
        _policy("isolated", {"kind": "isolated"}, "Ingress", entrances),
        _policy("egress-to-pods", {"name": "egress-to-pods"}, "Egress", [{"to": [server_pods, GATEWAY_PODS]}]),
        _policy("egress-closed", {"name": "egress-closed"}, "Egress", []),
        cluster_policy("deny", "Admin", 1, {"pods": denying_pods}, {"ingress": denials}),
    ]


def _policy(name, labels, direction, rules):
    spec = {"podSelector": {"matchLabels": labels}, "policyTypes": [direction], direction.lower(): rules}
    return _object("networking.k8s.io/v1", "NetworkPolicy", name, spec)


def _object(version, kind, name, spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}
