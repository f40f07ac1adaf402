"""Specs of pods that are allowed and yet not good, with what is said of them.

They follow those of upstream's pkg/api/pod/warnings_test.go. `make differential` asks upstream about them.
"""

from __future__ import annotations

from typing import Any

from moorings_core.base.values.names import VALUE_WORDS

HIDES = 'hides previous definition of "a", which may be dropped when using apply'
FRACTION = 'fractional byte value "4m" is invalid, must be an integer'
NOTHING = "a null labelSelector results in matching no pod"
REQUIRED, PREFERRED = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"
ARCH = 'deprecated since v1.14; use "kubernetes.io/arch" instead'


def _volume(**source: Any) -> dict[str, Any]:
    return {"volumes": [{"name": "v", **source}]}


def _files(*paths: str, **rest: Any) -> dict[str, Any]:
    return {"items": [{"key": "k", "path": path} for path in paths], **rest}


def _fields(*paths: str) -> dict[str, Any]:
    return {"items": [{"fieldRef": {"fieldPath": "metadata.name"}, "path": path} for path in paths]}


def _projected(*sources: dict[str, Any]) -> dict[str, Any]:
    return _volume(projected={"sources": list(sources)})


def _ports(*containers: list[dict[str, Any]]) -> dict[str, Any]:
    return {"containers": [{"name": f"c{i}", "ports": ports} for i, ports in enumerate(containers)]}


def _port(number: int = 80, **rest: Any) -> dict[str, Any]:
    return {"containerPort": number, "protocol": "TCP", **rest}


VARIABLES = [
    {"name": "a", "value": "a"},
    {"name": "a", "value": "other"},
    {"name": "a"},
    {"name": "a", "value": "$(a)"},
    {"name": "a", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
    {"name": "a", "value": "$(a) $(a)"},
    {"name": "b", "value": "a"},
]
EXISTS = {"key": "beta.kubernetes.io/arch", "operator": "Exists"}
IMPOSSIBLE = {"key": "a", "operator": "In", "values": ["b", "-1"]}
SPREAD = {"maxSkew": 1, "topologyKey": "beta.kubernetes.io/arch", "whenUnsatisfiable": "DoNotSchedule"}
PART = {"cpu": "100m", "memory": "4m", "ephemeral-storage": "4m"}
SPECS: dict[str, tuple[dict[str, Any], list[str]]] = {
    "nothing": ({"containers": [{"name": "a", "resources": {}, "env": None}], "affinity": None, "volumes": None}, []),
    "an ended volume": (
        _volume(photonPersistentDisk={"pdID": "a"}),
        ["spec.volumes[0].photonPersistentDisk: deprecated in v1.11, non-functional in v1.16+"],
    ),
    "a repository": (
        _volume(gitRepo={"repository": "a"}),
        ["spec.volumes[0].gitRepo: deprecated in v1.11, and disabled by default in v1.33+"],
    ),
    "a volume of another spelling": (
        _volume(storageos={"volumeName": "a"}),
        ["spec.volumes[0].storageOS: deprecated in v1.22, non-functional in v1.25+"],
    ),
    "a source that is null": (_volume(rbd=None, emptyDir={}), []),
    "one path twice": (_volume(configMap=_files("x", "x", name="m")), ['volume "v" (ConfigMap "m"): overlapping paths: "x" with "x"']),
    "a file in a file": (
        _volume(secret=_files("x/y", "x", secretName="s")),
        ['volume "v" (Secret "s"): overlapping paths: "x" with "x/y"'],
    ),
    "paths that begin alike": (_volume(secret=_files("x", "x-y", "x.y/z", "xy", secretName="s")), []),
    "fields twice": (_volume(downwardAPI=_fields("x", "x/")), ['volume "v" (DownwardAPI): overlapping paths: "x" with "x"']),
    "a token's place": (
        _projected({"configMap": _files("x/y", name="m")}, {"serviceAccountToken": {"path": "x"}}, {"secret": _files("z", name="s")}),
        ['volume "v" (Projected): overlapping paths: "x" (ServiceAccountToken) with "x/y" (ConfigMap "m")'],
    ),
    "a certificate's place": (
        _projected(
            {"clusterTrustBundle": {"signerName": "n", "path": "x"}}, {"podCertificate": {"keyPath": "x", "credentialBundlePath": "x"}}
        ),
        [
            'volume "v" (Projected): overlapping paths: "x" (PodCertificate key) with "x" (ClusterTrustBundle "n")',
            'volume "v" (Projected): overlapping paths: "x" (PodCertificate credential bundle) with "x" (ClusterTrustBundle "n")',
            'volume "v" (Projected): overlapping paths: "x" (PodCertificate credential bundle) with "x" (PodCertificate key)',
        ],
    ),
    "a source that is none": (_projected({}, {"downwardAPI": _fields("x")}), ['volume "v" (Projected) has no sources provided']),
    "a claim of less than a byte": (
        _volume(
            ephemeral={"volumeClaimTemplate": {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "4m"}}}}}
        ),
        [f"spec.volumes[0].ephemeral.volumeClaimTemplate.spec.resources.requests[storage]: {FRACTION}"],
    ),
    "one address twice": (
        {"hostAliases": [{"ip": "1.1.1.1"}, {"ip": "1.1.1.1"}, {"ip": "1.1.1.1"}]},
        [f'spec.hostAliases[{i}].ip: duplicate ip "1.1.1.1"' for i in (1, 2)],
    ),
    "one secret twice": ({"imagePullSecrets": [{"name": "a"}, {"name": "a"}]}, ['spec.imagePullSecrets[1].name: duplicate name "a"']),
    "a secret without a name": ({"imagePullSecrets": [{}]}, ['spec.imagePullSecrets[0].name: invalid empty name ""']),
    "hidden variables": (
        {"initContainers": [{"env": VARIABLES}], "containers": [{"env": VARIABLES}]},
        [f"spec.{field}[0].env[{i}]: {HIDES}" for field in ("initContainers", "containers") for i in (1, 2, 3, 4)],
    ),
    "parts of bytes": (
        {"containers": [{"resources": {"requests": PART, "limits": PART}}], "overhead": PART},
        [f"spec.overhead[{name}]: {FRACTION}" for name in ("memory", "ephemeral-storage")]
        + [
            f"spec.containers[0].resources.{f}[{name}]: {FRACTION}"
            for name in ("memory", "ephemeral-storage")
            for f in ("limits", "requests")
        ],
    ),
    "an old label": ({"nodeSelector": {"a": "b", "beta.kubernetes.io/arch": "x"}}, [f"spec.nodeSelector[beta.kubernetes.io/arch]: {ARCH}"]),
    "old labels in terms": (
        {
            "affinity": {
                "nodeAffinity": {
                    REQUIRED: {"nodeSelectorTerms": [{"matchExpressions": [{**EXISTS, "key": "a"}, EXISTS]}]},
                    PREFERRED: [{"weight": 1, "preference": {"matchExpressions": [EXISTS]}}],
                }
            }
        },
        [
            f"spec.affinity.nodeAffinity.{REQUIRED}.nodeSelectorTerms[0].matchExpressions[1].key: beta.kubernetes.io/arch is {ARCH}",
            f"spec.affinity.nodeAffinity.{PREFERRED}[0].preference.matchExpressions[0].key: beta.kubernetes.io/arch is {ARCH}",
        ],
    ),
    "a value that no label can have": (
        {"affinity": {"nodeAffinity": {PREFERRED: [{"weight": 1, "preference": {"matchExpressions": [IMPOSSIBLE]}}]}}},
        [f"spec.affinity.nodeAffinity.{PREFERRED}[0].preference.matchExpressions[0].values[1]: -1 is invalid, {VALUE_WORDS}"],
    ),
    "an old label to spread over": (
        {"topologySpreadConstraints": [{**SPREAD, "topologyKey": "a", "labelSelector": {}}, SPREAD]},
        [
            f"spec.topologySpreadConstraints[1].topologyKey: beta.kubernetes.io/arch is {ARCH}",
            f"spec.topologySpreadConstraints[1].labelSelector: {NOTHING}",
        ],
    ),
    "neighbours that are none": (
        {
            "affinity": {
                "podAffinity": {REQUIRED: [{"topologyKey": "a", "labelSelector": {}}, {"topologyKey": "a"}]},
                "podAntiAffinity": {PREFERRED: [{"weight": 1, "podAffinityTerm": {"topologyKey": "a", "labelSelector": None}}]},
            }
        },
        [
            f"spec.affinity.podAffinity.{REQUIRED}[1].labelSelector: {NOTHING}",
            f"spec.affinity.podAntiAffinity.{PREFERRED}[0].podAffinityTerm.labelSelector: {NOTHING}",
        ],
    ),
    "no grace": (
        {"terminationGracePeriodSeconds": -1},
        ["spec.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1"],
    ),
    "addresses in old forms": (
        {"dnsConfig": {"nameservers": ["1.2.3.4", "05.06.07.08"]}, "hostAliases": [{"ip": "::ffff:1.2.3.4"}, {"ip": "FD00::1"}]},
        [
            'spec.dnsConfig.nameservers[1]: non-standard IP address "05.06.07.08" is invalid: use "5.6.7.8"',
            'spec.hostAliases[0].ip: non-standard IP address "::ffff:1.2.3.4" is invalid: use "1.2.3.4"',
            'spec.hostAliases[1].ip: IPv6 address "FD00::1" should be in RFC 5952 canonical format ("fd00::1")',
        ],
    ),
    "ports that are apart": (_ports([_port(), _port(protocol="UDP"), _port(81)], [_port(82, hostPort=80), _port(82, hostPort=81)]), []),
    "addresses that are apart": (_ports([_port(hostPort=80, hostIP="10.0.0.1"), _port(hostPort=80, hostIP="10.0.0.2")]), []),
    "one port twice": (
        _ports([_port()], [_port()]),
        ["spec.containers[1].ports[0]: duplicate port definition with spec.containers[0].ports[0]"],
    ),
    "one port of the node and none": (
        _ports([_port(hostPort=80), _port()]),
        ["spec.containers[0].ports[1]: overlapping port definition with spec.containers[0].ports[0]"],
    ),
    "one port at any address and at one": (
        _ports([_port(hostPort=80, hostIP="10.0.0.1"), _port(hostPort=80), _port(hostPort=80, hostIP="10.0.0.2")]),
        [f"spec.containers[0].ports[{i + 1}]: dangerously ambiguous port definition with spec.containers[0].ports[{i}]" for i in (0, 1)],
    ),
    "an address without a port": (
        _ports([_port(hostIP="10.0.0.1")]),
        ["spec.containers[0].ports[0]: hostIP set without hostPort: {Name: HostPort:0 ContainerPort:80 Protocol:TCP HostIP:10.0.0.1}"],
    ),
    "one name of two ports": (
        _ports([_port(name="web")], [_port(81, name="web")]),
        [
            'spec.containers[1].ports[0]: duplicate port name "web" with spec.containers[0].ports[0], '
            "services and probes that select ports by name will use spec.containers[0].ports[0]"
        ],
    ),
}
