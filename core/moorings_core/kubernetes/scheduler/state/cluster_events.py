"""Cluster events: which changes of nodes and pods can make unschedulable pods schedulable, so that these are requeued. Pure.

Of objects that concern volumes (`SchedulerInformers.of_volumes`), every change is one, for pods with claims.
Source: kube-scheduler's pkg/scheduler/framework/events.go, and EventsToRegister of its plugins.
"""

from moorings_core.ports.objects import Object, is_deleting, labels_of

from .pod_resources import allocated_resources, finished


def node_scheduling_properties_changed(old: Object | None, new: Object) -> bool:
    """Whether a node is new, or differs in what filters and scores read: labels, spec, allocatable resources or features."""
    return (
        old is None
        or old["metadata"].get("labels") != new["metadata"].get("labels")
        or old.get("spec") != new.get("spec")
        or old.get("status", {}).get("allocatable") != new.get("status", {}).get("allocatable")
        or old.get("status", {}).get("declaredFeatures") != new.get("status", {}).get("declaredFeatures")
    )


def node_images_changed(old: Object | None, new: Object) -> bool:
    """Whether a node reports other images: that changes a score, and makes no pod schedulable."""
    return old is not None and bool(old.get("status", {}).get("images") != new.get("status", {}).get("images"))


def unscheduled_pod_changed(old: Object | None, new: Object) -> bool:
    """Whether a pod without a node is new, or differs in what decides where it fits: then it is requeued itself."""
    return old is None or bool(old["spec"] != new["spec"] or old["metadata"].get("labels") != new["metadata"].get("labels"))


def only_progress_changed(old: Object, new: Object) -> bool:
    """Whether a running pod on a node differs in nothing that counts there, as at most changes of its status."""
    before, now = old["metadata"], new["metadata"]
    return (
        bool(old["spec"].get("nodeName"))
        and "status" in old
        and "deletionTimestamp" not in now
        and before.get("uid") == now.get("uid")
        and before.get("labels") == now.get("labels")
        and not (finished(new) or finished(old))
        and old["spec"] == new["spec"]
        and allocated_resources(old) == allocated_resources(new)
    )


def assigned_pod_changed(old: Object | None, new: Object) -> bool:
    """Whether a pod on a node is new there, or counts otherwise than before."""
    return (
        old is None
        or old["spec"] != new["spec"]
        or labels_of(old) != labels_of(new)
        or allocated_resources(old) != allocated_resources(new)
        or is_deleting(old) != is_deleting(new)
    )


def assigned_pod_gives_way(old: Object | None, new: Object) -> bool:
    """Whether a changed pod may leave room, as one that became smaller, or be no obstacle any more, as a relabelled or terminating one."""
    return old is not None and bool(allocated_resources(old) or labels_of(old) != labels_of(new) or is_deleting(old) != is_deleting(new))


def namespace_labels_changed(old: Object | None, new: Object | None) -> bool:
    """Whether the namespaces that a pod affinity term selects may be others."""
    before, now = ((each or {"metadata": {}})["metadata"].get("labels") for each in (old, new))
    return bool(before != now)
