"""The fixed workloads, in groups that get a lab each: a cluster file, manifests, and the observers of what they do."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from tests.e2e.swaps import reference_cni

from . import outside
from .documents import Document, Edits, edited
from .observers import traffic, volumes, workloads
from .observers.view import Observer, View

NODES = [{"name": "node-1", "labels": {"edge": "public", "egress": "yes"}}, {"name": "node-2", "labels": {"egress": "yes"}}]
CLUSTER: Document = {
    "server": {"store": {"backend": "sqlite"}},
    "network": {"backend": "vxlan"},
    "services": {"backend": "nftables", "dns": {"backend": "builtin"}},
    "storage": [{"name": "local", "backend": "hostpath", "default": True}],
    "runtime": {"backend": "cri"},
    "lab": {"subnet": "$net.0/24", "nodes": NODES, "hosts": [{"name": outside.HOST}], "mounts": ["$dir"]},
}
CLOUDS = {
    "gce": {"backend": "gce", "parameters": {"project": "lab-project", "region": "europe-west4", "network": "lab"}},
    "aws": {"backend": "aws", "parameters": {"region": "eu-central-1"}},
}
METAL = {"pools": [{"name": "main", "addresses": ["$net.200-$net.219"]}], "egressAddresses": ["$net.40-$net.43"]}
EDGE: Edits = {
    "lab.profile": "default",  # with shorter timers, a node counts as lost while its agent restarts
    "server.audit.directory": "$dir/audit",
    "services.dns.upstreams": ["$net.13"],
    "services.dns.stubDomains": {"corp": ["$net.13:5302"]},
    "services.dns.hosts": {"printer.office": ["$net.31"]},
    "services.dns.rewrites": {"shop.office": "web.shop.svc.cluster.local"},
    "services.dns.allowQueriesFrom": ["$net.0/24"],
    "cloud": {"backend": "metal", "parameters": METAL},
    "gateway": {"backend": "haproxy"},
}
ONE_NODE: Edits = {"lab.nodes": NODES[:1], "lab.hosts": [{"name": "spare"}, {"name": outside.HOST}]}
"""The reference CNI plugins have no routes between nodes. A host takes the second node's address, so that the client keeps its own."""
BGP = {"peers": [{"address": "$net.13", "asn": 64513}]}
ADDRESSES_BY_BGP: Edits = {"cloud": {"backend": "metal", "parameters": {"pools": ["203.0.113.0/28"], "layer2": False, "bgp": BGP}}}
PODS_BY_BGP: Edits = {"network": {"backend": "routed", "parameters": {"bgp": BGP}}}
ROUTED_BY_THE_CLOUD: Edits = {"network": {"backend": "underlay", "parameters": {"outside": True}}}


@dataclass(frozen=True, slots=True)
class Scene:
    """`prepare` runs once the manifests are applied. `has_data` adds a dry run to each change, since only that may measure volumes."""

    manifests: Sequence[str]
    observers: Sequence[Observer]
    edits: Edits = field(default_factory=dict)
    prepare: Callable[[View], None] = lambda _: None
    has_router: bool = False
    has_data: bool = False

    def document(self, like: str) -> Document:
        """Return the cluster file, for a lab like a cloud if one is named."""
        platform = {"cloud": CLOUDS[like], "lab": {"nodes": NODES, "mounts": ["$dir"]}} if like else {}
        return edited(CLUSTER, {**platform, **self.edits})


def _add_sticky_services(view: View) -> None:
    spec = {"sessionAffinity": "ClientIP", "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}]}
    names = [{"name": f"sticky-{number}", "labels": {"sticky": ""}} for number in range(traffic.STICKY_SERVICES)]
    services = [{"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec} for metadata in names]
    view.kubectl("create", given={"apiVersion": "v1", "kind": "List", "items": services})
    view.kubectl("create", "secret", "tls", "wildcard", f"--cert={view.directory}/tls.crt", f"--key={view.directory}/tls.key")


def _prepare_traffic(view: View) -> None:
    _add_sticky_services(view)
    chained = [f"{reference_cni.PLUGINS}/{name}" for name in ("tuning", "bandwidth")]
    for node in NODES:
        view.lab.node(node["name"], "cp", *chained, "/opt/cni/bin")


def _add_foreign_plugin(view: View) -> None:
    _add_sticky_services(view)
    reference_cni.install(view.lab)
    # The runtime takes the first file, and that has to stay ours until the swap.
    view.lab.node("node-1", "mv", "/etc/cni/net.d/05-reference.conflist", "/etc/cni/net.d/90-reference.conflist")


INSIDE = (traffic.large_answers_between_pods, traffic.service_by_name)
NAMES = (traffic.outside_name, traffic.stub_domain, traffic.static_name, traffic.rewritten_name, traffic.queries_from_the_outside)
INBOUND = (traffic.node_port, traffic.load_balancer, traffic.ingress, traffic.certificate_of_an_ingress, traffic.host_port)
OUTBOUND = (traffic.connection_to_the_outside, traffic.egress_address)
PROTECTIONS = (traffic.network_policy, workloads.pod_security, workloads.audit_log, workloads.encryption_of_secrets)
REPLACEMENTS = (*map(workloads.replacement, ("web", "client", "edge")), workloads.replacement("billing", "billing"))
JOBS = (workloads.running_job, workloads.replacement_of_a_jobs_pod, workloads.next_run_of_a_cron_job)
ON_ONE_NODE = (*INSIDE, traffic.sticky_sessions, *NAMES, *INBOUND, *OUTBOUND, *PROTECTIONS, *REPLACEMENTS, *JOBS)
BOTH_NODES = (workloads.node("node-1"), workloads.node("node-2"))
ON_A_CLOUD = (*INSIDE, traffic.load_balancer, traffic.load_balancer_from_a_pod, *BOTH_NODES)
OF_CLAIMS = (volumes.snapshots, volumes.growth)
IDLE = (volumes.scaled_down_stateful_set, volumes.cron_job_with_a_claim, volumes.volumes_outlive_their_node)
FUTURE = (volumes.volume_for_a_new_replica, volumes.empty_and_writable_volume_for_a_new_replica)
ROOM = (volumes.data_of_a_nearly_full_volume, volumes.a_tenth_of_a_volume_is_free)

TRAFFIC = Scene(("web", "edge"), (*ON_ONE_NODE, *BOTH_NODES, traffic.encryption_between_nodes), EDGE, _prepare_traffic)
SCENES = {
    "traffic": TRAFFIC,
    "addresses-by-bgp": Scene(("web",), (*INSIDE, traffic.load_balancer), ADDRESSES_BY_BGP, has_router=True),
    "pods-by-bgp": Scene(("web",), (*INSIDE, traffic.pods_from_the_outside), PODS_BY_BGP, has_router=True),
    "foreign-plugin": Scene(TRAFFIC.manifests, ON_ONE_NODE, {**EDGE, **ONE_NODE}, _add_foreign_plugin),
    "cloud": Scene(("web",), ON_A_CLOUD),
    "cloud-routes": Scene(("web",), ON_A_CLOUD, ROUTED_BY_THE_CLOUD),
    "cloud-growth": Scene(("web",), (*ON_A_CLOUD, traffic.pods_of_a_new_node), ROUTED_BY_THE_CLOUD),
    "volumes": Scene(("volumes",), (volumes.data_of_another_user, *IDLE, *FUTURE, *OF_CLAIMS, *BOTH_NODES), has_data=True),
    "full": Scene(("full",), (*ROOM, *OF_CLAIMS, volumes.volume_is_tied_to_no_node), prepare=volumes.fill, has_data=True),
    "shared": Scene(("shared",), (volumes.volume_shared_by_two_nodes, *OF_CLAIMS, volumes.volume_is_tied_to_no_node), has_data=True),
}
