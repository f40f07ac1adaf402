"""A custom kind that can be scaled."""

from moorings_core.ports.objects import Resource

FLEET_RESOURCE = Resource("example.com", "v1", "fleets", "Fleet", True)
SCHEMA = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
FLEETS = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "fleets.example.com"},
    "spec": {
        "group": "example.com",
        "names": {"plural": "fleets", "kind": "Fleet"},
        "scope": "Namespaced",
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": SCHEMA | {"properties": {"spec": SCHEMA, "status": SCHEMA}}},
                "subresources": {
                    "status": {},
                    "scale": {
                        "specReplicasPath": ".spec.replicas",
                        "statusReplicasPath": ".status.replicas",
                        "labelSelectorPath": ".status.selector",
                    },
                },
            }
        ],
    },
}
FLEET = {"apiVersion": "example.com/v1", "kind": "Fleet", "metadata": {"name": "web", "namespace": "d"}}
