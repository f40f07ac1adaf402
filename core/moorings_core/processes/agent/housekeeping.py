"""Housekeeping of a node: eviction, image garbage collection and over-commit, where the cluster file asks for them."""

from moorings_core.base.supervise import Run
from moorings_core.client.events import EventRecorder
from moorings_core.kubernetes.kubelet.cgroup_drivers import CgroupDriver
from moorings_core.kubernetes.kubelet.eviction import thresholds
from moorings_core.kubernetes.kubelet.node_status import NodeStatus
from moorings_core.kubernetes.kubelet.pod_state import PodSettings
from moorings_core.kubernetes.kubelet.pod_workers import PodWorkers
from moorings_core.ports.runtime import Runtime


def housekeeping(
    runtime: Runtime, pods: PodWorkers, status: NodeStatus, cgroups: CgroupDriver, settings: PodSettings, events: EventRecorder
) -> dict[str, Run]:
    """Return the components by name. The nodes of a lab have none by default, and do not import them."""
    cleaning = _cleaning(runtime, pods, status, cgroups, settings, events)
    return cleaning | ({"over-commit": _overcommit(runtime, pods, status, settings)} if settings.kubelet.overcommit.enabled else {})


def _overcommit(runtime: Runtime, pods: PodWorkers, status: NodeStatus, settings: PodSettings) -> Run:
    from moorings_core.base.component_helpers.reclaimed import is_reclaimed
    from moorings_core.kubernetes.kubelet.cgroups import NodeCgroup
    from moorings_core.kubernetes.kubelet.overcommit.manager import OvercommitManager
    from moorings_core.kubernetes.kubelet.overcommit.meter import Meter

    manager = OvercommitManager(pods, Meter(runtime, NodeCgroup(settings.cgroup)), settings)
    pods.admit_handlers.append(manager.admit)
    pods.tier_of, pods.cgroups.limits_of, status.reclaimed = is_reclaimed, manager.limits_of, manager.resources
    return manager.run


def _cleaning(
    runtime: Runtime, pods: PodWorkers, status: NodeStatus, cgroups: CgroupDriver, settings: PodSettings, events: EventRecorder
) -> dict[str, Run]:
    config = settings.kubelet
    evicts, collects = thresholds.configured(config), config.image_gc_high_threshold_percent < 100 or config.image_maximum_gc_age
    if not evicts and not collects:
        return {}
    from moorings_core.kubernetes.kubelet.eviction.manager import EvictionManager
    from moorings_core.kubernetes.kubelet.eviction.signals import Signals
    from moorings_core.kubernetes.kubelet.image_gc import ImageGarbageCollector

    images = ImageGarbageCollector(runtime, lambda: pods.active() if pods.pods.has_synced else None, settings, events)
    manager = EvictionManager(pods, Signals(runtime, settings, cgroups), images.delete_unused, settings, events)
    pods.admit_handlers.append(manager.admit)
    status.pressure = manager.conditions
    return {"image garbage collection": images.run, **({"eviction": manager.run} if evicts else {})}
