"""The resources of Ingress and the Gateway API, and the names of moorings' own labels and annotations."""

from moorings_core.ports.gateway import SERVED_PORTS
from moorings_core.ports.objects import Object, Resource, annotations_of, condition_status

GROUP = "gateway.networking.k8s.io"
GATEWAY_CLASSES = Resource(GROUP, "v1", "gatewayclasses", "GatewayClass", False)
GATEWAYS = Resource(GROUP, "v1", "gateways", "Gateway", True)
LISTENER_SETS = Resource(GROUP, "v1", "listenersets", "ListenerSet", True)
REFERENCE_GRANTS = Resource(GROUP, "v1", "referencegrants", "ReferenceGrant", True)
BACKEND_TLS_POLICIES = Resource(GROUP, "v1", "backendtlspolicies", "BackendTLSPolicy", True)
ROUTES = tuple(Resource(GROUP, "v1", f"{each.lower()}routes", f"{each}Route", True) for each in ("HTTP", "GRPC", "TLS", "TCP", "UDP"))
INGRESSES = Resource("networking.k8s.io", "v1", "ingresses", "Ingress", True)
INGRESS_CLASSES = Resource("networking.k8s.io", "v1", "ingressclasses", "IngressClass", False)
ROLES = Resource("rbac.authorization.k8s.io", "v1", "roles", "Role", True)

PREFIX = "gateway.moorings.dev/"
FRAGMENT = f"{PREFIX}fragment"
"""The type of the Secrets that hold fragments"""


def served_ports(node: Object) -> set[int]:
    """Return the ports in a Node's annotation."""
    ports = annotations_of(node).get(SERVED_PORTS, "").split(",")
    return {int(port) for port in ports if port.isdecimal() and len(port) <= 5}


def is_reachable(node: Object) -> bool:
    """Whether a Node still sends heartbeats."""
    return condition_status(node, "Ready") != "Unknown"
