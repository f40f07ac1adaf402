"""Request bodies in Kubernetes' protobuf: whatever is decoded must be JSON that the server can store."""

import orjson

from moorings_core.base.scheme.protobuf_decoding import ProtobufError, decode
from moorings_core.base.scheme.protobuf_encoding import encode

METADATA = {"name": "a", "labels": {"a": "b"}, "creationTimestamp": "2026-01-02T03:04:05Z", "managedFields": [{"fieldsV1": {"f:a": {}}}]}
CONTAINER = {"name": "c", "resources": {"limits": {"cpu": "1"}}, "livenessProbe": {"tcpSocket": {"port": "http"}}}
SCHEMA = {"maximum": 1.5, "default": [1], "items": {"type": "string"}, "additionalProperties": True, "dependencies": {"a": ["b"]}}
SPECS = {
    ("v1", "Pod"): {"containers": [CONTAINER], "securityContext": {"supplementalGroups": [1, 2]}},
    ("v1", "Service"): {"ports": [{"port": 80, "targetPort": 8080}]},
    ("coordination.k8s.io/v1", "Lease"): {"renewTime": "2026-01-02T03:04:05.000006Z", "leaseDurationSeconds": -1},
    ("certificates.k8s.io/v1", "CertificateSigningRequest"): {"request": "YQ==", "extra": {"a": ["b"]}},
    ("apiextensions.k8s.io/v1", "CustomResourceDefinition"): {"versions": [{"schema": {"openAPIV3Schema": SCHEMA}}]},
}


def seeds():
    return [encode({"apiVersion": version, "kind": kind, "metadata": METADATA, "spec": spec}) for (version, kind), spec in SPECS.items()]


def check(data):
    try:
        body = decode(data)
    except ProtobufError:
        return
    assert orjson.loads(orjson.dumps(body)) == body
