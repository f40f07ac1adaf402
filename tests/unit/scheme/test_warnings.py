"""What people are told who write what is allowed and yet not good; `make differential` asks upstream about the same objects."""

from __future__ import annotations

import pytest

from moorings_core.base.http.message import limit_warnings
from moorings_core.kubernetes.apis import rest, warnings
from moorings_core.ports.objects import Resource

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
VOLUME = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/x"}}
TERM = {"matchExpressions": [{"key": "beta.kubernetes.io/os", "operator": "In", "values": ["linux"]}]}
OS = 'deprecated since v1.14; use "kubernetes.io/os" instead'
HOOK = {"name": "a.b.c", "clientConfig": {"url": "https://a"}, "sideEffects": "None", "admissionReviewVersions": ["v1"]}
RULE = {"operations": ["CREATE"], "apiVersions": ["v1"], "apiGroups": ["authentication.k8s.io"], "resources": ["tokenreviews"]}
AVOIDED = "to avoid accidental conflicts with other finalizer writers"
AMBIGUOUS = 'CIDR value "10.0.0.7/8" is ambiguous in this context (should be "10.0.0.0/8" or "10.0.0.7/32"?)'


def service(**spec):
    return ("v1", "services", "Service"), {"spec": {"ports": [{"port": 80}], **spec}}


CASES = {
    "finalizers of a custom object": (
        ("example.com/v1", "buoys", "Buoy"),
        {"metadata": {"finalizers": ["orphan", "a/b", "mine", "my.own"]}},
        [
            f'metadata.finalizers: "mine": prefer a domain-qualified finalizer name {AVOIDED}',
            f'metadata.finalizers: "my.own": prefer a domain-qualified finalizer name including a path (/) {AVOIDED}',
        ],
    ),
    "a service with nothing to say": (*service(), []),
    "addresses outside": (
        *service(externalIPs=["192.0.2.7", "FD00::7"]),
        [
            'spec.externalIPs[1]: IPv6 address "FD00::7" should be in RFC 5952 canonical format ("fd00::7")',
            "spec.externalIPs is deprecated and may no longer be implemented in some clusters",
        ],
    ),
    "a headless service with affinity": (
        *service(clusterIP="None", sessionAffinity="ClientIP"),
        ["spec.SessionAffinity is ignored for headless services"],
    ),
    "source ranges": (
        *service(type="LoadBalancer", loadBalancerSourceRanges=["10.0.0.7/8"]),
        [f"spec.loadBalancerSourceRanges[0]: {AMBIGUOUS}"],
    ),
    "a name that is not used": (*service(externalName="a.b"), ['spec.externalName is ignored when spec.type is not "ExternalName"']),
    "the old word for near": (
        *service(trafficDistribution="PreferClose"),
        ['spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone"'],
    ),
    "a policy's range": (
        ("networking.k8s.io/v1", "networkpolicies", "NetworkPolicy"),
        {"spec": {"podSelector": {}, "egress": [{"to": [{"ipBlock": {"cidr": "FD00::/8", "except": ["fd00:0::/16"]}}]}]}},
        [
            'spec.egress[0].to[0].ipBlock.cidr: IPv6 CIDR value "FD00::/8" should be in RFC 5952 canonical format ("fd00::/8")',
            'spec.egress[0].to[0].ipBlock.except[0]: IPv6 CIDR value "fd00:0::/16" should be in RFC 5952 canonical format ("fd00::/16")',
        ],
    ),
    "an ingress class by annotation": (
        ("networking.k8s.io/v1", "ingresses", "Ingress"),
        {
            "metadata": {"annotations": {"kubernetes.io/ingress.class": "a"}},
            "spec": {"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}},
        },
        ["annotation \"kubernetes.io/ingress.class\" is deprecated, please use 'spec.ingressClassName' instead"],
    ),
    "a slice of names": (
        ("discovery.k8s.io/v1", "endpointslices", "EndpointSlice"),
        {"addressType": "FQDN", "endpoints": [{"addresses": ["a.example"]}], "ports": []},
        ["spec.addressType: FQDN endpoints are deprecated"],
    ),
    "a class by annotation": (
        ("v1", "persistentvolumeclaims", "PersistentVolumeClaim"),
        {"metadata": {"annotations": {"volume.beta.kubernetes.io/storage-class": "a"}}, "spec": CLAIM},
        ['metadata.annotations[volume.beta.kubernetes.io/storage-class]: deprecated since v1.8; use "storageClassName" attribute instead'],
    ),
    "a part of a byte": (
        ("v1", "persistentvolumeclaims", "PersistentVolumeClaim"),
        {"spec": {**CLAIM, "resources": {"requests": {"storage": "1500m"}}}},
        ['spec.resources.requests[storage]: fractional byte value "1500m" is invalid, must be an integer'],
    ),
    "a volume that is recycled, on nodes by an old label": (
        ("v1", "persistentvolumes", "PersistentVolume"),
        {"spec": {**VOLUME, "persistentVolumeReclaimPolicy": "Recycle", "nodeAffinity": {"required": {"nodeSelectorTerms": [TERM]}}}},
        [
            "spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use "
            "dynamic provisioning.",
            f"spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].key: beta.kubernetes.io/os is {OS}",
        ],
    ),
    "a volume of a kind that is no more": (
        ("v1", "persistentvolumes", "PersistentVolume"),
        {"spec": {**{k: v for k, v in VOLUME.items() if k != "hostPath"}, "cephfs": {"monitors": ["a"]}}},
        ["spec.cephfs: deprecated in v1.28, non-functional in v1.31+"],
    ),
    "where a class allows volumes": (
        ("storage.k8s.io/v1", "storageclasses", "StorageClass"),
        {"provisioner": "a", "allowedTopologies": [{"matchLabelExpressions": [{"key": "beta.kubernetes.io/os", "values": ["linux"]}]}]},
        [f"allowedTopologies[0].matchLabelExpressions[0].key: {OS}"],
    ),
    "a driver that gets tokens": (
        ("storage.k8s.io/v1", "csidrivers", "CSIDriver"),
        {"spec": {"tokenRequests": [{"audience": "a"}]}},
        [
            "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging "
            "of tokens in volume attributes"
        ],
    ),
    "a runtime on old labels": (
        ("node.k8s.io/v1", "runtimeclasses", "RuntimeClass"),
        {"handler": "a", "scheduling": {"nodeSelector": {"beta.kubernetes.io/os": "linux"}}},
        [f"scheduling.nodeSelector: {OS}"],
    ),
    "requests above limits": (
        ("v1", "resourcequotas", "ResourceQuota"),
        {"spec": {"hard": {"cpu": "2", "limits.cpu": "1", "requests.memory": "1Gi", "limits.memory": "2Gi"}}},
        ["ResourceQuota cpu (2) should be less than limits.cpu (1)"],
    ),
    "an account with mountable secrets": (
        ("v1", "serviceaccounts", "ServiceAccount"),
        {"metadata": {"annotations": {"kubernetes.io/enforce-mountable-secrets": "true"}}},
        [
            "metadata.annotations[kubernetes.io/enforce-mountable-secrets]: deprecated in v1.32+; prefer separate namespaces to isolate "
            "access to mounted secrets"
        ],
    ),
    "no certificate": (
        ("v1", "secrets", "Secret"),
        {"type": "kubernetes.io/tls", "data": {"tls.crt": "", "tls.key": ""}},
        ["tls: failed to find any PEM data in certificate input"],
    ),
    "webhooks for what none is told of": (
        ("admissionregistration.k8s.io/v1", "validatingwebhookconfigurations", "ValidatingWebhookConfiguration"),
        {"webhooks": [{**HOOK, "rules": [RULE, {**RULE, "apiGroups": ["*"]}]}]},
        ["webhooks[0].rules[0]: tokenreviews.authentication.k8s.io is excluded from admission webhooks; this rule will have no effect"],
    ),
    "a node with a name of its own elsewhere": (
        ("v1", "nodes", "Node"),
        {"spec": {"externalID": "a", "podCIDRs": ["10.0.0.0/24"], "podCIDR": "10.0.0.0/24"}},
        ["spec.externalID: this field is deprecated, and is unused by Kubernetes"],
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_warnings_for_new_objects(case):
    (api, plural, kind), body, expected = CASES[case]
    group, _, version = api.rpartition("/")
    obj = {"apiVersion": api, "kind": kind, **body, "metadata": {"name": "x", **body.get("metadata", {})}}
    resource = Resource(group, version, plural, kind, True)
    rest.set_defaults(resource, obj)
    assert warnings.of_write(resource, obj, None) == expected


def test_an_update_repeats_no_warnings_of_a_driver_or_service_account():
    for case in ("a driver that gets tokens", "an account with mountable secrets", "requests above limits"):
        (api, plural, kind), body, _ = CASES[case]
        obj = {**body, "metadata": {"name": "x", **body.get("metadata", {})}}
        assert warnings.of_write(Resource(api.rpartition("/")[0], "v1", plural, kind, True), obj, obj) == []


def test_warnings_are_deduplicated_and_truncated():
    assert limit_warnings(["a", "b", "a"]) == ("a", "b")
    long = [f"{number:03}" + "x" * 997 for number in range(20)]
    short = limit_warnings(long)
    assert short == tuple(text[:256] for text in long[:16])
