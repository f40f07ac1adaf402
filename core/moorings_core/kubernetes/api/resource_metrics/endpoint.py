"""Answers requests for metrics.k8s.io.

The group has no APIService, so that metrics-server can create its own. Callers try the aggregator first.
"""

from collections.abc import Mapping, Sequence

from moorings_core.base.http.message import Request, Response
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.resources import NODES, PODS
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.encoding import codec
from moorings_core.kubernetes.api.reading.reads import ListOptions, Reader
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.ports.objects import Key, Object, Resource, name_of

from .objects import GROUP, NODE_METRICS, POD_METRICS, VERBS, VERSION, node_metrics, pod_metrics
from .scraper import Scraper


class ResourceMetrics:
    """Serves the group."""

    def __init__(self, reader: Reader, scraper: Scraper) -> None:
        self._reader = reader
        self._scraper = scraper

    def serves(self, target: RequestInfo) -> bool:
        """Whether a request is for this group version."""
        return target.group == GROUP and target.version == VERSION

    async def answer(self, request: Request, target: RequestInfo, verb: str) -> Response:
        """Answer an authorized request. Raises ApiError."""
        resource = _resource_of(target)
        if verb not in VERBS:
            raise status_errors.method_not_allowed()
        options = codec.output_options(request)
        items = await self._items(resource, target, request.query)
        if target.name:
            body = codec.encode_object(resource, items[0].object, options)
        else:
            body = await codec.encode_list(resource, items, {}, options)
        return Response(200, body, {"Content-Type": codec.JSON})

    async def read(self, target: RequestInfo, query: Mapping[str, str]) -> Object:
        """Return an object or a list for a controller in this process. Raises ApiError."""
        items = await self._items(_resource_of(target), target, query)
        return items[0].object if target.name else {"items": [item.object for item in items]}

    async def _items(self, resource: Resource, target: RequestInfo, query: Mapping[str, str]) -> list[Stored]:
        source = PODS if resource is POD_METRICS else NODES
        if not target.name:
            options = ListOptions(target.namespace, query.get("labelSelector", ""), query.get("fieldSelector", ""))
            listing = await self._reader.list(source, options)
            return await self._measure(resource, listing.items)
        subject = self._reader.get(source, Key(target.namespace, target.name))
        if items := await self._measure(resource, [subject]):
            return items
        raise status_errors.not_found(resource, target.name)

    async def _measure(self, resource: Resource, subjects: Sequence[Stored]) -> list[Stored]:
        node_of = _node_of_running_pod if resource is POD_METRICS else name_of
        metrics_of = pod_metrics if resource is POD_METRICS else node_metrics
        await self._scraper.refresh(node_of(subject.object) for subject in subjects)
        items = []
        time_slice = TimeSlice()
        for subject in subjects:
            usage = self._scraper.usage_of(node_of(subject.object))
            if metrics := metrics_of(subject.object, usage):
                items.append(Stored(metrics, 0, b""))
            await time_slice.maybe_yield()
        return items


def _resource_of(target: RequestInfo) -> Resource:
    if target.plural == POD_METRICS.plural and not target.subresource:
        return POD_METRICS
    if target.plural == NODE_METRICS.plural and not target.subresource and not target.namespace:
        return NODE_METRICS
    raise status_errors.no_resource()


def _node_of_running_pod(pod: Object) -> str:
    is_running = pod.get("status", {}).get("phase") == "Running"
    return str(pod["spec"].get("nodeName", "")) if is_running else ""
