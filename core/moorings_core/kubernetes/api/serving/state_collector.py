"""Metrics of the server's current state (objects, watches, requests in flight), computed when /metrics is read. Names are upstream's."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.flowcontrol.watch_tracker import WatchTracker
from moorings_core.ports.objects import condition_status, name_of

INFLIGHT = ("readOnly", "mutating")


class StateCollector(Collector):
    """Objects, watches, requests; inflight: how many (reading, writing) requests are in flight."""

    def __init__(self, scheme: Scheme, cache: WatchCache, watched: WatchTracker, inflight: list[int], version: Mapping[str, str]) -> None:
        self._scheme, self._cache, self._watched, self._inflight, self._version = scheme, cache, watched, inflight, version

    def collect(self) -> Iterator[GaugeMetricFamily]:
        """Yield the families."""
        objects = GaugeMetricFamily("apiserver_resource_objects", "Objects by resource", labels=["group", "resource"])
        older = GaugeMetricFamily("apiserver_storage_objects", "Objects by resource, under the older name", labels=["resource"])
        for group, plural in sorted({(kind.resource.group, kind.resource.plural) for kind in self._scheme.kinds()}):
            count = len(self._cache.collection(group, plural).items)
            objects.add_metric([group, plural], count)
            older.add_metric([f"{plural}.{group}" if group else plural], count)
        yield from (objects, older)
        labels = ["verb", "group", "version", "resource", "subresource", "scope", "component"]
        watches = GaugeMetricFamily("apiserver_longrunning_requests", "Open watches", labels=labels)
        for (group, version, plural, scope), count in self._watched.served.items():
            watches.add_metric(["WATCH", group, version, plural, "", scope, "apiserver"], count)
        yield watches
        requests = GaugeMetricFamily("apiserver_current_inflight_requests", "Requests being answered", labels=["request_kind"])
        for kind, count in zip(INFLIGHT, self._inflight, strict=True):
            requests.add_metric([kind], count)
        yield requests
        names = {"git_version": "gitVersion", "major": "major", "minor": "minor", "platform": "platform"}
        build = GaugeMetricFamily("kubernetes_build_info", "Version of the API server", labels=list(names))
        build.add_metric([self._version[field] for field in names.values()], 1)
        yield build
        unavailable = GaugeMetricFamily("aggregator_unavailable_apiservice", "Whether an APIService is unavailable", labels=["name"])
        for service in self._cache.collection("apiregistration.k8s.io", "apiservices").select(""):
            unavailable.add_metric([name_of(service.object)], condition_status(service.object, "Available") != "True")
        yield unavailable
