"""The HorizontalPodAutoscaler controller: reconciles each autoscaler every 15 seconds.

The scale is written first, and the status in the reconcile that follows at once, so that it never reports a scale that was refused.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from functools import partial

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.client.resources import HORIZONTAL_POD_AUTOSCALERS, PODS
from moorings_core.kubernetes.controllers.framework import LiveRead, Result, View, Watch, WorkKey
from moorings_core.kubernetes.controllers.scale_targets import DEFINITIONS, scale_targets
from moorings_core.ports.objects import Object, Resource, key_of, uid_of

from .horizontal import AutoscalerState, AutoscalerSync, Scale
from .replica_calculator import NoMetric


class AutoscalerController:
    """Scales what autoscalers name. `scheme` has the built-in kinds that can be scaled."""

    name = "horizontal-pod-autoscaler"

    def __init__(self, scheme: Scheme) -> None:
        self._scheme = scheme
        self._known: dict[WorkKey, AutoscalerState] = {}

    def watches(self) -> Sequence[Watch]:
        """Reads autoscalers and pods; what changes in pods waits for the next look."""
        return (Watch(HORIZONTAL_POD_AUTOSCALERS, _asked_anew), Watch(PODS, lambda view, old, new: ()), DEFINITIONS)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one autoscaler."""
        autoscaler = view.get(HORIZONTAL_POD_AUTOSCALERS, key[1], key[0])
        if autoscaler is None:
            self._known.pop(key, None)
            return Result()
        uid = uid_of(autoscaler)
        if key not in self._known or self._known[key].uid != uid:
            self._known[key] = AutoscalerState(uid)
        look = AutoscalerSync(autoscaler, self._known[key], view, now)
        if look.known.written is not None:
            return look.confirm()
        try:
            resource = self._target(view, autoscaler["spec"]["scaleTargetRef"])
            question = LiveRead(resource, key[0], autoscaler["spec"]["scaleTargetRef"]["name"], subresource="scale")
            scale = view.answers.get(question)
            if scale is None:
                return Result(reads=[question])
            if not isinstance(scale, dict):
                raise NoMetric(str(scale))
        except NoMetric as error:
            return look.unable(str(error))
        others = {other: known.selector for other, known in self._known.items() if other != key and other[0] == key[0]}
        return look.scale(Scale(question, scale), others, partial(self._described, view))

    def _target(self, view: View, reference: Object) -> Resource:
        """Return the kind that an autoscaler's target has. Raises NoMetric."""
        group, _, version = reference.get("apiVersion", "").rpartition("/")
        named = [target.resource for target in scale_targets(self._scheme, view, group, reference["kind"])]
        if not named:
            raise NoMetric(f'no matches for kind "{reference["kind"]}" in group "{group}"')
        return next((resource for resource in named if resource.version == version), named[0])

    def _described(self, view: View, reference: Object) -> str:
        resource = self._target(view, reference)
        return f"{resource.plural}.{resource.group}" if resource.group else resource.plural


def _asked_anew(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """Ignore changes of the status: they are our own."""
    if old is None or new is None or old["spec"] != new["spec"]:
        yield key_of(new or old or {})
