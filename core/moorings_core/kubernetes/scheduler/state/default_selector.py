"""The selector of default topology spread constraints: what a pod's Services and its controller select. Pure.

Source: DefaultSelector and GetPodServices of kube-scheduler's pkg/scheduler/framework/plugins/helper/spread.go.
"""

from collections.abc import Callable, Mapping

from moorings_core.client.resources import REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS
from moorings_core.ports.objects import Key, Object, Resource, key_of, labels_of, owner_references_of

from .label_index import LabelIndex

Labels = Mapping[str, str]
GetController = Callable[[str, str], Object | None]
"""(name, namespace) to a controller, or None"""
CONTROLLERS = (REPLICATION_CONTROLLERS, REPLICA_SETS, STATEFUL_SETS)


class ServiceSelectors:
    """The selectors of all Services."""

    def __init__(self) -> None:
        self._index = LabelIndex[Key, Labels]()

    def changed(self, old: Object | None, new: Object | None) -> None:
        """Handle a change of a Service."""
        service = new or old
        assert service is not None
        key = key_of(service)
        self._index.remove(key)
        selector: Labels = (new or {}).get("spec", {}).get("selector") or {}
        if selector:  # a Service without one selects nothing
            self._index.put(key, ((key.namespace, *label) for label in selector.items()), selector)

    def __bool__(self) -> bool:
        """Whether there is any."""
        return bool(self._index)

    def selecting(self, namespace: str, labels: Labels) -> Mapping[Key, Labels]:
        """Return the Services that select a pod with these labels, with their selectors."""
        candidates = self._index.candidates([(namespace, *label) for label in labels.items()])
        return {key: selector for key, selector in candidates if selector.items() <= labels.items()}


class DefaultSelector:
    """Finds the pods among which a pod is spread by default."""

    def __init__(self, services: ServiceSelectors, controllers: Mapping[Resource, GetController]) -> None:
        """controllers: for each resource of CONTROLLERS."""
        self._services = services
        self._controllers = {(resource.api_version, resource.kind): get for resource, get in controllers.items()}

    def of(self, pod: Object, namespace: str) -> Object:
        """Return a pod's default selector, a metav1.LabelSelector; an empty one if neither a Service nor a controller selects the pod."""
        own = self._of_controller(pod, namespace)
        if not self._services and own.keys() == {"matchLabels"} and own["matchLabels"]:
            return own
        labels: dict[str, str] = {}
        for selector in self._services.selecting(namespace, labels_of(pod)).values():
            labels |= selector
        labels |= own.get("matchLabels") or {}  # all of them select the pod, so they agree
        merged = {"matchLabels": labels, "matchExpressions": own.get("matchExpressions")}
        return {name: part for name, part in merged.items() if part}

    def _of_controller(self, pod: Object, namespace: str) -> Object:
        owners = [each for each in owner_references_of(pod) if each.get("controller")]
        owner = owners[0] if owners else None
        get = self._controllers.get((owner["apiVersion"], owner["kind"])) if owner else None
        controller = get(owner["name"], namespace) if owner and get else None
        if owner is None or controller is None:
            return {}
        selector: Object = controller["spec"].get("selector") or {}
        return {"matchLabels": selector} if owner["kind"] == REPLICATION_CONTROLLERS.kind else selector
