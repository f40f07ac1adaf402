"""Admission plugin PodGroupProtection, and what becomes of spec.schedulingGroup while the gate GenericWorkload is off.

Source: upstream's plugin/pkg/admission/scheduling/podgroupprotection, and dropDisabledFields of pkg/api/pod, which gives no warning.
"""

from moorings_core.base.component_helpers.pod_group import PROTECTION
from moorings_core.base.scheme.disabled_fields import parents_of, remove_path
from moorings_core.ports.feature_gates import GENERIC_WORKLOAD
from moorings_core.ports.objects import finalizers_of

from .attributes import Attributes
from .plugin import ClusterView, PluginStep

IN_TEMPLATE = "spec.template.spec.schedulingGroup"
PATHS = {
    ("", "pods"): "spec.schedulingGroup",
    ("", "podtemplates"): "template.spec.schedulingGroup",
    ("", "replicationcontrollers"): IN_TEMPLATE,
    **{("apps", plural): IN_TEMPLATE for plural in ("daemonsets", "deployments", "replicasets", "statefulsets")},
    ("batch", "jobs"): IN_TEMPLATE,
    ("batch", "cronjobs"): f"spec.jobTemplate.{IN_TEMPLATE}",
}
DROPPED = (
    "dropped, so each pod is scheduled by itself; for gang scheduling set "
    f"server.featureGates: {{{GENERIC_WORKLOAD}: true}} in the cluster file"
)


def drop_scheduling_group(cluster: ClusterView, a: Attributes) -> None:
    """Without the gate, drop the field with a warning, unless the stored object has it."""
    path = PATHS.get((a.resource.group, a.resource.plural))
    if path is None or cluster.config.server.has_gate(GENERIC_WORKLOAD):
        return
    if any(parents_of(a.new, path)) and not any(parents_of(a.old, path)):
        remove_path(a.new, path)
        a.context.warnings.append(f"{path}: {DROPPED}")


def add_protection_finalizer(cluster: ClusterView, a: Attributes) -> None:
    """Add the finalizer that keeps a PodGroup while it has pods."""
    given = finalizers_of(a.new)
    if PROTECTION not in given:
        a.new["metadata"]["finalizers"] = [*given, PROTECTION]


PROTECTED = (PluginStep("PodGroupProtection", add_protection_finalizer, ("CREATE",), ("scheduling.k8s.io", "podgroups")),)
