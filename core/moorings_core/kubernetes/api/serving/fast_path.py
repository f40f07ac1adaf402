"""Fast path: the GET of one object as it is stored, the most frequent request, answered without a task or the full handler chain.

Everything else, errors included, gets None here and goes through `handler`.
"""

import time

from moorings_core.base.http.message import Request, Response
from moorings_core.kubernetes.api.access import attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.impersonation import PREFIX
from moorings_core.kubernetes.api.aggregator.aggregation import Aggregator
from moorings_core.kubernetes.api.audit.audit_log import AuditLog
from moorings_core.kubernetes.api.authentication import Authenticator
from moorings_core.kubernetes.api.cache.collection import Collection
from moorings_core.kubernetes.api.encoding.codec import JSON, PLAIN_ACCEPT
from moorings_core.kubernetes.api.encoding.response_encoding import BROWSERS, MIN_GZIP_BYTES
from moorings_core.kubernetes.api.endpoints.metrics_endpoint import Metrics
from moorings_core.kubernetes.api.flowcontrol.priority_and_fairness import FlowControl
from moorings_core.kubernetes.api.requests.request_info import RequestInfo, find, parse
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.apis.warnings import DEPRECATED
from moorings_core.ports.objects import Key

Place = tuple[str, str, str]


class FastPathReads:
    """Answers GETs of one stored object."""

    def __init__(
        self,
        core: RestStorage,
        authenticator: Authenticator,
        access: UnionAuthorizer,
        audit: AuditLog | None,
        metrics: Metrics,
        flows: FlowControl,
        aggregator: Aggregator,
    ) -> None:
        self._core, self._authenticator, self._access, self._audit = core, authenticator, access, audit
        self._metrics, self._flows, self._aggregator = metrics, flows, aggregator
        self._collections: dict[Place, Collection] = {}

    def __call__(self, request: Request) -> Response | None:
        """Return the response, or None if the full handler has to answer."""
        start = time.perf_counter()
        target = _plain(request)
        collection = None if target is None else self._collection(target)
        if target is None or collection is None or self._core.store.shared or self._aggregator.remote(request.path) is not None:
            return None
        stored, user = collection.get(Key(target.namespace, target.name)), self._authenticator.cached_user(request)
        if stored is None or user is None:
            return None
        asked = attributes.attributes_of(user, "get", target, request)
        decision, body = self._access.decide(asked), stored.body
        if (
            not decision.allowed
            or len(body) > MIN_GZIP_BYTES
            or (headers := self._flows.enter_without_seat(user, "get", target, request.path)) is None
        ):
            return None
        response = Response(200, body, {"Content-Type": JSON, **headers})
        trail = self._audit.begin(request, asked, target) if self._audit is not None else None
        if trail is not None:
            trail.decision = decision
            trail.answered(response)
        self._metrics.answered(start, "get", target, 200, len(body))
        return response

    def _collection(self, target: RequestInfo) -> Collection | None:
        """Return the collection of a built-in kind that is served as it is stored; None for custom resources, whose kinds can change."""
        place = (target.group, target.version, target.plural)
        found = self._collections.get(place)
        if found is None:
            kind = find(self._core.scheme, target)
            if kind is None or kind.custom is not None or "get" not in kind.verbs or place in DEPRECATED:
                return None
            if self._core.converter.converts(kind.resource):
                return None
            found = self._collections[place] = self._core.cache.collection(target.group, target.plural)
        return found


def _plain(request: Request) -> RequestInfo | None:
    """Return the target of a GET of one object without special options that does not come from a browser or curl."""
    headers = request.headers
    if request.method != "GET" or "?" in request.target or headers.get("accept", "") not in PLAIN_ACCEPT or PREFIX in " ".join(headers):
        return None
    target = parse(request.path)
    if target is None or not target.name or target.subresource or headers.get("user-agent", "").startswith(BROWSERS):
        return None
    return target
