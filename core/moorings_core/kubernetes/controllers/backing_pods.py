"""The pods that back a Service, as its ledgers follow them: a pod is looked at again when it has changed, or its node has."""

from collections.abc import Iterator

from moorings_core.client.resources import NODES
from moorings_core.ports.objects import Key, Object, annotations_of, key_of, labels_of
from moorings_core.ports.simulation import WITH_ENDPOINTS, is_simulated

from . import endpoints_model as model
from . import pods
from .framework import View
from .framework.ledgers import ChangeLog, Cursor, Follower
from .topology_hints import ZONE


class _NodeChanges(ChangeLog):
    @staticmethod
    def facts(obj: Object) -> object:
        return zone_of(obj), is_simulated(obj)


class BackingPods:
    """Follows the pods that a Service selects."""

    def __init__(self, service: Object) -> None:
        self._service, self._pods, self._nodes = service, Follower(), Cursor()
        self._with_simulated = annotations_of(service).get(WITH_ENDPOINTS) == "true"
        self._on_node: dict[str, set[Key]] = {}
        self._stale: set[Key] = set()

    def changes(self, view: View) -> Iterator[tuple[Key, Object | None, str]]:
        """Yield (key, pod or None if it does not back the Service, zone) of what may have changed.

        A pod on a simulated node would swallow its share of the connections, and every real node would have to program it.
        """
        nodes, keys = view.summary(NODES, "namespace", "", _NodeChanges), self._stale
        keys.update(self._changed_pods(view))
        view.expect_work(min(self._nodes.behind(nodes), len(self._pods.objects)))
        changed = self._nodes.advance(nodes, most=len(self._pods.objects))
        keys.update(self._pods.objects if changed is None else (key for node in changed for key in self._on_node.get(node.name, ())))
        view.expect_work(len(keys))
        self._stale = set()
        for key in keys:
            pod = self._pods.objects.get(key)
            node = None if pod is None else nodes.objects.get(Key("", pods.node_of(pod)))
            yield key, None if node and is_simulated(node) and not self._with_simulated else pod, zone_of(node)

    def _changed_pods(self, view: View) -> Iterator[Key]:
        for old, new in self._pods.changes(model.pod_changes(self._service, view), view):
            yield (key := key_of(new or old or {}))
            if old is not None:
                self._on_node[pods.node_of(old)].remove(key)
                if not self._on_node[pods.node_of(old)]:
                    del self._on_node[pods.node_of(old)]
            if new is not None:
                self._on_node.setdefault(pods.node_of(new), set()).add(key)


def zone_of(node: Object | None) -> str:
    """Return a node's zone, "" for none."""
    return "" if node is None else str(labels_of(node).get(ZONE) or "")
