"""Bootstrap policy: the default ClusterRoles and bindings of upstream, and the rules that moorings' node agents need in addition.

They are reconciled at every start as upstream does it: missing rules are added, additional ones stay, and objects annotated
autoupdate "false" are left alone. Computing the writes is pure.
"""

import functools
import json
from collections.abc import Callable, Iterator
from pathlib import Path

from moorings_core.base.pki.authority import ADMINISTRATORS, KUBELET_CLIENT
from moorings_core.base.pki.join_token import GROUP as JOINING
from moorings_core.ports import flows
from moorings_core.ports.client import Create, Delete, Update, Write
from moorings_core.ports.network import CLAIMS
from moorings_core.ports.objects import Object, Resource, annotations_of, key_of, uid_of
from moorings_core.ports.sites import TUNNELS

from .attributes import RBAC
from .policy_rules import PolicyRule, missing, parse

AUTOUPDATE = "rbac.authorization.kubernetes.io/autoupdate"
BOOTSTRAPPING = {"kubernetes.io/bootstrapping": "rbac-defaults"}
KINDS = {
    "clusterroles": "ClusterRole",
    "clusterrolebindings": "ClusterRoleBinding",
    "roles": "Role",
    "rolebindings": "RoleBinding",
}
NODE_ROLE = "moorings:node"
GROUPS = "groupsnapshot.storage.k8s.io"
MOORINGS_ROLES: Object = {
    "clusterroles": {
        NODE_ROLE: {
            "rules": [
                "get,list,watch||nodes",  # the network: every node's addresses and pod range
                "list,watch||namespaces,pods",  # network policies: what a policy's selectors match
                "get||namespaces",
                "list,watch|policy.networking.k8s.io|clusternetworkpolicies",
                "list,watch|networking.k8s.io|networkpolicies",
                "list,watch|discovery.k8s.io|endpointslices",  # proxy, DNS, the cloud's speaker
                "list,watch|metal.moorings.dev|ipaddresspools",  # the speaker, with cloud.parameters.metallb
                "list,watch|metallb.io|ipaddresspools,l2advertisements,bgpadvertisements,bgppeers,bfdprofiles,communities",
                "list,watch|networking.k8s.io|servicecidrs",  # the proxy: drops packets to addresses that no Service has
                "get,list,watch|storage.k8s.io|storageclasses,volumeattributesclasses,csidrivers,csinodes",  # drivers of the node's agent
                "get,list,watch,patch||persistentvolumeclaims",  # to provision, as the rest
                "patch||persistentvolumeclaims/status",
                "get,list,watch,create,patch,delete||persistentvolumes",
                "get,list,watch,patch|storage.k8s.io|volumeattachments",
                "patch|storage.k8s.io|volumeattachments/status",
                "get,list,watch,patch,create,delete|snapshot.storage.k8s.io|volumesnapshots,volumesnapshotcontents",
                "get,list,watch|snapshot.storage.k8s.io|volumesnapshotclasses",
                "patch|snapshot.storage.k8s.io|volumesnapshots/status,volumesnapshotcontents/status",
                f"get,list,watch,patch,create,delete|{GROUPS}|volumegroupsnapshotcontents",
                f"get,list,watch,patch|{GROUPS}|volumegroupsnapshots",
                f"get,list,watch|{GROUPS}|volumegroupsnapshotclasses",
                f"patch|{GROUPS}|volumegroupsnapshots/status,volumegroupsnapshotcontents/status",
                "get,list,watch|storage.moorings.dev|volumemoves",  # movers: what to copy, and how far they are
                "patch|storage.moorings.dev|volumemoves/status",
                "get,list,watch|storage.moorings.dev|volumebackups,volumerestores,repositoryrequests",
                "patch|storage.moorings.dev|volumebackups/status,volumerestores/status,repositoryrequests/status",
                "get|storage.moorings.dev|backuprepositories",
            ]
        },
        flows.VIEWER_ROLE: {
            "labels": {f"{RBAC}/aggregate-to-view": "true"},
            "rules": [f"watch|{flows.GROUP}|{flows.PLURAL}"],
        },
        "moorings:metrics-viewer": {  # not system:aggregated-metrics-reader, which metrics-server creates (manifests/base/rbac.yaml)
            "labels": {f"{RBAC}/aggregate-to-view": "true"},
            "rules": ["get,list|metrics.k8s.io|nodes,pods"],
        },
        "moorings:reverse-tunnels": {"rules": [f"get|{TUNNELS}/*"]},  # servers reach nodes behind NAT through each other
        "moorings:volume-backups": {  # for users, in a RoleBinding beside `edit`
            "rules": [
                "get,list,watch,create,update,patch,delete|storage.moorings.dev|"
                "backuprepositories,backupschedules,volumebackups,volumerestores,repositoryrequests"
            ]
        },
    },
    "clusterrolebindings": {
        NODE_ROLE: {"role": f"ClusterRole:{NODE_ROLE}", "to": ["Group:system:nodes"]},
        ADMINISTRATORS: {"role": "ClusterRole:cluster-admin", "to": [f"Group:{ADMINISTRATORS}"]},
        "moorings:node-join": {"role": "ClusterRole:system:node-bootstrapper", "to": [f"Group:{JOINING}"]},
        "moorings:reverse-tunnels": {"role": "ClusterRole:moorings:reverse-tunnels", "to": [f"User:{KUBELET_CLIENT}"]},
        "moorings:kubelet-api-admin": {"role": "ClusterRole:system:kubelet-api-admin", "to": [f"User:{KUBELET_CLIENT}"]},
    },
    "roles": {
        f"kube-system/{NODE_ROLE}": {
            "rules": [
                "get,list,watch||configmaps|moorings",  # the cluster file
                "get||secrets|moorings",  # its passwords
                "list,watch||secrets|moorings-bgp-passwords",  # the speaker: passwords of MetalLB's BGPPeers
                f"get,update||configmaps|{CLAIMS}",  # which node has which block of the pod CIDRs
                "create||services",  # kube-dns, created by whichever node is first
                "create,update,delete|discovery.k8s.io|endpointslices",  # its endpoints, one slice a node
                "create,patch,delete|storage.k8s.io|csistoragecapacities",  # capacity of the node's drivers
                "get,list,watch,create,update|coordination.k8s.io|leases",  # leader election for an address
            ]
        }
    },
    "rolebindings": {f"kube-system/{NODE_ROLE}": {"role": f"Role:{NODE_ROLE}", "to": ["Group:system:nodes"]}},
}
"""What a node's network, proxy, DNS, CSI and cloud parts do with its credentials beyond what upstream's kubelet does. NodeRestriction
narrows it further: see `admission.node_restriction`, which has a check for each kind that is written here."""
REMOVED_RULES = (
    "get,list,watch,patch,create,delete|snapshot.storage.k8s.io|volumesnapshots,volumesnapshotcontents,volumesnapshotclasses",
    f"get,list,watch,patch,create,delete|{GROUPS}|volumegroupsnapshots,volumegroupsnapshotcontents,volumegroupsnapshotclasses",
)
"""Rules of an earlier release that are removed from the stored role: they let a node write classes"""
GROUP_ROLE = "system:controller:podgroup-protection-controller"
GATED_RULES = {
    "system:aggregate-to-view": ["get,list,watch|scheduling.k8s.io|podgroups,podgroups/status,workloads"],
    "system:aggregate-to-edit": ["create,delete,deletecollection,patch,update|scheduling.k8s.io|podgroups,workloads"],
    "system:kube-scheduler": ["get,list,watch|scheduling.k8s.io|podgroups", "patch,update|scheduling.k8s.io|podgroups/status"],
    GROUP_ROLE: ["get,list,update,watch|scheduling.k8s.io|podgroups", "get,list,watch||pods"],
}
"""What the feature gate GenericWorkload adds to ClusterRoles"""
Lookup = Callable[[Resource, str, str], "Object | None"]
"""Returns the stored object of a resource by namespace and name"""


def objects(*, pod_groups: bool = False) -> Iterator[tuple[Resource, Object]]:
    """Yield the default roles and bindings, roles first. pod_groups: the feature gate GenericWorkload is on."""
    for facts in (_with_pod_groups(_facts()) if pod_groups else _facts(), MOORINGS_ROLES):
        for plural, kind in KINDS.items():
            namespaced = kind in ("Role", "RoleBinding")
            resource = Resource(RBAC, "v1", plural, kind, namespaced)
            for name, entry in facts[plural].items():
                yield resource, _object(kind, name, entry)


def _with_pod_groups(facts: Object) -> Object:
    roles = dict(facts["clusterroles"])
    for name, rules in GATED_RULES.items():
        role = roles.get(name, {"rules": []})
        roles[name] = {**role, "rules": [*role["rules"], *rules]}
    binding = {"role": f"ClusterRole:{GROUP_ROLE}", "to": ["ServiceAccount:kube-system/podgroup-protection-controller"]}
    return {**facts, "clusterroles": roles, "clusterrolebindings": {**facts["clusterrolebindings"], GROUP_ROLE: binding}}


def node_rules() -> list[PolicyRule]:
    """Return the rules of upstream's role for nodes."""
    return parse([_rule(text) for text in _facts()["clusterroles"]["system:node"]["rules"]])


def plan_reconciliation(lookup: Lookup, *, pod_groups: bool = False) -> list[Write]:
    """Return the writes that reconcile the stored roles and bindings with the defaults."""
    writes: list[Write] = []
    for resource, wanted in objects(pod_groups=pod_groups):
        key = key_of(wanted)
        stored = lookup(resource, key.namespace, key.name)
        if stored is None:
            writes.append(Create(resource, wanted))
        elif annotations_of(stored).get(AUTOUPDATE) != "false":
            writes += _mended(resource, stored, wanted)
    return writes


def _mended(resource: Resource, stored: Object, wanted: Object) -> list[Write]:
    if "roleRef" in wanted and stored["roleRef"] != wanted["roleRef"]:
        key = key_of(stored)
        return [Delete(resource, key.namespace, key.name, uid=uid_of(stored)), Create(resource, wanted)]
    metadata = dict(stored["metadata"])
    for part in ("labels", "annotations"):
        metadata[part] = {**wanted["metadata"][part], **(metadata.get(part) or {})}
    new = {**stored, "metadata": metadata}
    if key_of(wanted).name == NODE_ROLE and any(_is_withdrawn(rule) for rule in stored.get("rules") or ()):
        new["rules"] = [rule for rule in stored["rules"] if not _is_withdrawn(rule)]
    for part in ("rules", "subjects"):
        if lacking := _lacking(part, new, wanted):
            new[part] = [*(new.get(part) or ()), *lacking]
    if "aggregationRule" in wanted:
        have = (stored.get("aggregationRule") or {}).get("clusterRoleSelectors") or []
        added = [s for s in wanted["aggregationRule"]["clusterRoleSelectors"] if s not in have]
        new["aggregationRule"] = {"clusterRoleSelectors": [*have, *added]}
    else:
        new.pop("aggregationRule", None)
    return [] if new == stored else [Update(resource, new)]


def _is_withdrawn(rule: Object) -> bool:
    return any(rule == _rule(text) for text in REMOVED_RULES)


def _lacking(part: str, stored: Object, wanted: Object) -> list[Object]:
    if part == "rules":
        return missing(parse(stored.get("rules")), wanted.get("rules"))
    have = stored.get("subjects") or ()
    return [subject for subject in wanted.get("subjects") or () if subject not in have]


@functools.cache
def _facts() -> Object:
    facts: Object = json.loads(Path(__file__).with_name("roles.json").read_bytes())
    return facts


def _object(kind: str, name: str, entry: Object) -> Object:
    namespace, _, short = name.rpartition("/")
    metadata: Object = {"name": short, "labels": BOOTSTRAPPING | entry.get("labels", {}), "annotations": {AUTOUPDATE: "true"}}
    if namespace:
        metadata["namespace"] = namespace
    made: Object = {"apiVersion": f"{RBAC}/v1", "kind": kind, "metadata": metadata}
    if "role" in entry:
        role_kind, _, role = entry["role"].partition(":")
        subjects = [_subject(text) for text in entry["to"]]
        return made | {"roleRef": {"apiGroup": RBAC, "kind": role_kind, "name": role}} | ({"subjects": subjects} if subjects else {})
    if "from" in entry:
        return made | {"rules": None, "aggregationRule": {"clusterRoleSelectors": [{"matchLabels": labels} for labels in entry["from"]]}}
    return made | {"rules": [_rule(text) for text in entry["rules"]]}


def _rule(text: str) -> Object:
    parts = [part.split(",") for part in text.split("|")]
    if len(parts) == 2:
        return {"verbs": parts[0], "nonResourceURLs": parts[1]}
    return dict(zip(("verbs", "apiGroups", "resources", "resourceNames"), parts, strict=False))


def _subject(text: str) -> Object:
    kind, _, name = text.partition(":")
    if kind != "ServiceAccount":
        return {"kind": kind, "apiGroup": RBAC, "name": name}
    namespace, _, account = name.partition("/")
    return {"kind": kind, "name": account, "namespace": namespace}
