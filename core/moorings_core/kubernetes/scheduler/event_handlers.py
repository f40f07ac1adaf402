"""Event handlers: what informers report changes the scheduler's cache and requeues pods.

Source: kube-scheduler's pkg/scheduler/eventhandlers.go. Which changes requeue is in `cluster_events`.
"""

from collections.abc import Collection

from moorings_core.ports.objects import Key, Object, is_deleting, key_of, name_of, status_of

from .default_preemption.preemption import PreemptionEvaluator
from .placement.equivalence_class import equivalence_class
from .profiles.profile import DEFAULT_SCHEDULER
from .requeuer import Requeuer
from .scheduler_cache import SchedulerCache, assigned_pod, unassigned_pod
from .state.cluster_events import (
    assigned_pod_changed,
    assigned_pod_gives_way,
    namespace_labels_changed,
    node_images_changed,
    node_scheduling_properties_changed,
    only_progress_changed,
    unscheduled_pod_changed,
)
from .state.default_selector import ServiceSelectors
from .state.informers import SchedulerInformers, claim_reference
from .state.pod_resources import finished
from .volumes.volume_binding import claim_names, is_bound
from .volumes.volume_listers import VolumeListers


class EventHandlers:
    """The handlers of one scheduler."""

    def __init__(
        self, names: Collection[str], cache: SchedulerCache, requeuer: Requeuer, preemption: PreemptionEvaluator, volumes: VolumeListers
    ) -> None:
        self._names, self._cache, self._requeuer = names, cache, requeuer
        self._preemption, self._nominations, self._volumes = preemption, preemption.nominations, volumes

    def add_all(self, informers: SchedulerInformers, services: ServiceSelectors) -> None:
        """Register every handler; on one informer they run in this order."""
        informers.services.on_change(services.changed)
        informers.namespaces.on_change(self._namespace_changed)
        informers.nodes.on_change(self._node_changed)
        informers.pods.on_change(self._pod_changed)
        for informer in informers.of_volumes:
            informer.on_change(lambda _old, _new: self._requeuer.volumes_changed())
        informers.capacities.on_change(self._volumes.capacities.changed)
        informers.csi_nodes.on_change(self._volumes.attach_room.changed)
        informers.attachments.on_change(self._volumes.attach_room.changed)
        for informer in (informers.claims, informers.volumes, informers.storage_classes):
            informer.on_change(self._volumes.attach_room.source_changed)
        informers.claims.on_change(self._claim_changed)
        informers.volumes.on_change(self._volume_changed)
        informers.budgets.on_change(self._preemption.budgets.changed)
        informers.attachments.on_change(lambda _, new: self._requeuer.volumes_changed() if new is None else None)

    def _namespace_changed(self, old: Object | None, new: Object | None) -> None:
        index = self._cache.nodes.affinity_index
        if index and namespace_labels_changed(old, new):
            index.forget_matches()
            self._requeuer.move_all()

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None:
            if not node_scheduling_properties_changed(old, new):
                if node_images_changed(old, new):
                    self._cache.nodes.set_images(new)
                return
            self._cache.update_node(new)
        elif old is not None:
            self._cache.remove_node(name_of(old))
        self._requeuer.move_all()

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        if old is not None and new is not None and only_progress_changed(old, new):
            if "startTime" not in old["status"]:
                self._preemption.pod_started(new["spec"]["nodeName"])
            return
        pod = new or old
        assert pod is not None
        key = key_of(pod)
        if old is not None and new is not None and old["metadata"].get("uid") != new["metadata"].get("uid"):
            self._pod_gone(key)  # a list shows a pod that was deleted and created again as one change
            old = None
        if new is None or finished(new):
            self._requeuer.waiting_for_claims.drop(key, claim_names(pod))
            self._pod_gone(key)
        elif new["spec"].get("nodeName"):
            self._assigned_pod_changed(key, old, new)
        elif self._is_responsible_for(new):
            self._update_nomination(key, old, new)
            if unscheduled_pod_changed(old, new):
                self._requeuer.add(key, new)

    def _is_responsible_for(self, pod: Object) -> bool:
        spec = pod["spec"]
        return spec.get("schedulerName", DEFAULT_SCHEDULER) in self._names and not is_deleting(pod) and not spec.get("schedulingGates")

    def _pod_gone(self, key: Key) -> None:
        """Requeue pods if it counted on a node; the deletion of one that waited in the queue makes no room."""
        self._preemption.forget_victim(key)
        was_nominated = bool(self._nominations.node_of(key))
        self._nominations.drop(key)
        there = self._cache.forget_pod(key)
        self._requeuer.delete(key)
        if there is not None or was_nominated:
            self._requeuer.pod_gave_way()
        if there is not None:
            self._requeuer.activate(self._preemption.nominated_without_victims(there.node))

    def _update_nomination(self, key: Key, old: Object | None, new: Object) -> None:
        """Restore the nomination in the status of an unscheduled pod, unless it has been scheduled since."""
        named = _nominated_node(new)
        known = (old is not None and _nominated_node(old) == named) or named == self._nominations.node_of(key)
        if known or self._cache.is_assumed_pod(key):
            return
        if named:
            self._nominations.put(unassigned_pod(key, new, equivalence_class(new, key), named, nominated=True))
        else:
            self._nominations.drop(key)

    def _assigned_pod_changed(self, key: Key, old: Object | None, new: Object) -> None:
        if old is not None and old["spec"].get("nodeName"):
            if old.get("status", {}).get("startTime") != new.get("status", {}).get("startTime"):
                self._preemption.pod_started(new["spec"]["nodeName"])
            if not assigned_pod_changed(old, new):
                return
        else:
            self._requeuer.delete(key)
            self._nominations.drop(key)
            old = None
        if is_deleting(new):
            self._preemption.forget_victim(key)
        if not self._cache.finish_binding(key, new):
            self._cache.nodes.add_pod(assigned_pod(key, new))
        self._requeuer.pod_assigned()
        if assigned_pod_gives_way(old, new):
            self._requeuer.pod_gave_way()

    def _claim_changed(self, old: Object | None, new: Object | None) -> None:
        claim = new or old
        assert claim is not None
        key = key_of(claim)
        self._requeuer.activate(self._requeuer.waiting_for_claims.changed(key, old, new))
        ended = self._cache.waiting_for_binding.changed(key, old, new)
        if new is None or is_bound(new):
            self._requeuer.activate(ended)
        else:  # what could not be made on its node may not be on the next one either
            self._requeuer.retry_held(ended)

    def _volume_changed(self, old: Object | None, new: Object | None) -> None:
        """Keep the available volumes; schedule the pod again that waits for a deleted one."""
        self._volumes.available.changed(old, new)
        if new is None and old is not None and (reference := claim_reference(old)):
            self._requeuer.retry_held(self._cache.waiting_for_binding.users(Key(*reference.split("/"))))


def _nominated_node(pod: Object) -> str:
    return status_of(pod).get("nominatedNodeName") or ""
