"""The gateway port: serves Ingresses and the Gateway API. A backend has the shape of an addon, see `backend`.

These are the names by which users and labs find any backend's objects.
"""

NAMESPACE = "moorings-gateway"
INGRESS_SERVICE = "ingress"
"""The Service of type LoadBalancer in NAMESPACE whose address all Ingresses have"""
CLASS = "moorings"
"""Of the IngressClass and the GatewayClass"""
CONTROLLER = "moorings.dev/gateway"
LOCAL_CA = "local-ca"
"""The ConfigMap in NAMESPACE with the certificate of the CA that issues for labs, if the backend has one"""
RUN_DIRECTORY = "gateway"
"""Below a node's `run`: the files of the data plane. While it exists, `none` calls `clean_up(directory)` of each backend that has one"""
