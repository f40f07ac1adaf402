"""What API, controllers and scheduler know of PodGroups. Source: k8s.io/api/scheduling/v1beta1."""

from moorings_core.ports.objects import Object

PROTECTION = "scheduling.k8s.io/podgroup-protection"
INITIALLY_SCHEDULED = "PodGroupInitiallyScheduled"


def pod_group_name(pod: Object) -> str:
    """Return the name of a pod's PodGroup, which is in the pod's namespace, or ""."""
    named = pod["spec"].get("schedulingGroup")
    return named.get("podGroupName") or "" if named else ""


def min_count(group: Object) -> int:
    """Return how many pods of a PodGroup must be placed together; 0 with the policy basic."""
    gang = group["spec"]["schedulingPolicy"].get("gang")
    return int(gang["minCount"]) if gang else 0
