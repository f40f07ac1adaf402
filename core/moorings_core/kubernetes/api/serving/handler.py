"""HTTP handler of the API: authenticate, parse the path, authorize, execute, encode; errors become Status objects."""

from __future__ import annotations

import functools
import random
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import ParamSpec, TypeVar

import orjson

from moorings_core.base.http.message import Request, Response, limit_warnings
from moorings_core.base.limits import LARGE_BYTES, MAX_WARNINGS
from moorings_core.base.scheme.custom_resources import crd_strategy
from moorings_core.base.scheme.custom_resources.custom_version import CustomVersion
from moorings_core.base.scheme.kinds import Kind, Subresource
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.client.large_objects import size_up_to
from moorings_core.kubernetes.api.access import attributes
from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.impersonation import Impersonation
from moorings_core.kubernetes.api.admission.write_guards import WriteGuards
from moorings_core.kubernetes.api.aggregator.aggregation import Aggregator
from moorings_core.kubernetes.api.apiextensions.crd_controller import CrdController
from moorings_core.kubernetes.api.audit.audit_log import AuditLog
from moorings_core.kubernetes.api.audit.request_stages import Trail
from moorings_core.kubernetes.api.authentication import Authenticator
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.encoding import body_validation, codec
from moorings_core.kubernetes.api.endpoints.metrics_endpoint import Metrics
from moorings_core.kubernetes.api.endpoints.non_resource_urls import NonResourceUrls, no_page
from moorings_core.kubernetes.api.flowcontrol.priority_and_fairness import NO_SEAT, FlowControl
from moorings_core.kubernetes.api.reading.reads import Listing, ListOptions, selection_of
from moorings_core.kubernetes.api.reading.watches import Watcher, WatchOptions
from moorings_core.kubernetes.api.requests import deadlines, status_errors
from moorings_core.kubernetes.api.requests.connect_options import connect_options
from moorings_core.kubernetes.api.requests.context import MASTERS, Context, User
from moorings_core.kubernetes.api.requests.list_options import INITIAL, LIST_OPTIONS, list_errors, watch_errors
from moorings_core.kubernetes.api.requests.request_info import RequestInfo, find, parse, verb
from moorings_core.kubernetes.api.resource_metrics.endpoint import ResourceMetrics
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.api.server_side_apply import update_tracking
from moorings_core.kubernetes.api.tunnels.node_relay import NodeRelay
from moorings_core.kubernetes.api.tunnels.reverse_tunnels import ReverseTunnels
from moorings_core.kubernetes.api.writing.patcher import apply_patch
from moorings_core.kubernetes.api.writing.write_options import flag, number, parse_delete_options, parse_write_options, version
from moorings_core.kubernetes.apis.registry import strategy_of
from moorings_core.kubernetes.apis.warnings import DEPRECATED
from moorings_core.ports.errors import (
    ApiError,
    BadRequest,
    MethodNotAllowed,
    NotFound,
    Unauthorized,
    UnsupportedMediaType,
)
from moorings_core.ports.flows import GROUP as FLOWS_GROUP
from moorings_core.ports.objects import Key, Object, Resource, key_of, name_of, uid_of
from moorings_core.ports.sites import TUNNELS

from .component_statuses import ComponentStatuses
from .connect import STREAMS, ConnectHandler
from .network_flows import NetworkFlows
from .open_streams import OpenStreams
from .reviews import Reviews
from .watch_stream import WatchStream

P = ParamSpec("P")
T = TypeVar("T")
WATCH_SECONDS = 1800
NOBODY = User("")
UPGRADED = ("exec", "attach", "portforward")
JSON_HEADERS = {"Content-Type": "application/json"}
DEFINITIONS = (crd_strategy.GROUP, crd_strategy.PLURAL)
COMPONENT_STATUSES = ("", "componentstatuses")
NOT_STORED = {"authentication.k8s.io", "authorization.k8s.io"}


class Handler:
    """The API as an HTTP handler."""

    def __init__(
        self,
        core: RestStorage,
        authenticator: Authenticator,
        access: UnionAuthorizer,
        guards: WriteGuards,
        audit: AuditLog | None,
        reviews: Reviews,
        relay: NodeRelay,
        non_resource_urls: NonResourceUrls,
        metrics: Metrics,
        definitions: CrdController,
        flows: FlowControl,
        aggregator: Aggregator,
        components: ComponentStatuses,
        resource_metrics: ResourceMetrics,
    ) -> None:
        self._core, self._authenticator, self._access, self._guards = core, authenticator, access, guards
        self._audit, self._impersonation = audit, Impersonation(access)
        self._reviews, self._relay, self._non_resource_urls, self._metrics = reviews, relay, non_resource_urls, metrics
        self._definitions, self._flows, self._aggregator = definitions, flows, aggregator
        self._components = components
        self._resource_metrics = resource_metrics
        self._connect_handler = ConnectHandler(core, relay)
        self._reverse_tunnels = ReverseTunnels(core.cache, relay)
        relay.reverse_dial = self._reverse_tunnels.dial
        self._network_flows = NetworkFlows(core.cache, relay)
        self._open_streams = OpenStreams(core.cache)

    async def __call__(self, request: Request) -> Response:
        """Answer a request."""
        context, seat = Context(size=codec.weight(request)), NO_SEAT
        start = time.perf_counter()
        target = parse(request.path)
        action = verb(request.method, target, flag(request.query, "watch")) if target else request.method.lower()
        trail: Trail | None = None
        try:
            seconds = deadlines.timeout_of(request, action, target.subresource if target else "")
            context.user = await self._authenticator.user(request, context)
            original = asked = attributes.attributes_of(context.user, action, target, request)
            trail = self._audit.begin(request, asked, target) if self._audit is not None else None
            acting = self._impersonation.impersonated_user(asked, request)
            if acting is not None:
                context.user, asked = acting, replace(asked, user=acting)
            seat = await self._flows.enter(context.user, action, target, request.path, request.query)
            decision = self._access.decide(asked)
            if trail is not None:
                trail.impersonated_user, trail.decision = acting, decision
            if not decision.allowed:
                raise attributes.forbidden_request(asked, decision.reason)
            if (service := self._aggregator.remote(request.path)) is not None:
                response = await deadlines.within(seconds, self._aggregator.relay(service, self._relay, context.user, request))
            elif target is None and request.path.startswith(f"{TUNNELS}/"):
                seat.leave()  # it may wait for a node, which needs a seat to answer
                seat = NO_SEAT
                response = await self._reverse_tunnels.answer(request, context.user)
            elif target is None:
                response = await deadlines.within(seconds, self._non_resource_urls.answer(request))
            elif target.group == FLOWS_GROUP:
                response = self._network_flows.answer(request, target, functools.partial(self._is_allowed, asked))
            elif self._resource_metrics.serves(target):
                response = await deadlines.within(seconds, self._resource_metrics.answer(request, target, action))
            else:
                if request.method not in ("GET", "HEAD"):
                    context.options, context.guard = parse_write_options(request, target), self._guards.of(asked, target)
                elif target.subresource in UPGRADED:
                    self._check_upgrade(asked)
                response = await deadlines.within(seconds, self._resource(request, target, action, context))
            if response.stream is not None or response.takeover is not None:
                self._guard_stream(request, response, original, context.token)
        except Unauthorized as error:
            response = _status(error)
            unknown = attributes.attributes_of(NOBODY, action, target, request)
            trail = self._audit.begin(request, unknown, target) if self._audit is not None else None
        except ApiError as error:
            response = _status(error)
        except Exception:
            if trail is not None:
                trail.failed()
            raise
        finally:
            seat.leave()
        response.headers.update(seat.headers)
        if trail is not None:
            trail.created_name, trail.annotations = context.created_name, context.annotations
            trail.answered(response)
        response.warnings = limit_warnings(context.warnings[:MAX_WARNINGS]) if context.warnings else ()
        if response.status >= 400 and target and not (find(self._core.scheme, target) or self._aggregator.remote(request.path)):
            target = None  # names that a client made up would displace real series
        self._metrics.answered(start, action, target, response.status, len(response.body))
        return response

    def _guard_stream(self, request: Request, response: Response, original: Attributes, token: str) -> None:
        """original: the request's attributes before any impersonation."""
        revocable = token if self._authenticator.is_revocable(token) else ""
        if revocable or MASTERS not in original.user.groups:
            is_allowed = functools.partial(self._is_still_allowed, request, original, revocable)
            self._open_streams.guard(response, is_allowed, is_watch=original.verb == "watch")

    def _is_still_allowed(self, request: Request, original: Attributes, revocable_token: str) -> bool:
        if revocable_token and not self._authenticator.is_still_valid(revocable_token):
            return False
        try:
            acting = self._impersonation.impersonated_user(original, request)
            asked = original if acting is None else replace(original, user=acting)
            if asked.subresource in UPGRADED and not asked.group:
                self._check_upgrade(asked)
        except ApiError:
            return False
        return self._is_allowed(asked)

    def _is_allowed(self, asked: Attributes) -> bool:
        return self._access.decide(asked).allowed

    def _check_upgrade(self, asked: Attributes) -> None:
        """Require the verb create, too, for the GET of a WebSocket that stands for a POST. Raises Forbidden."""
        decision = self._access.decide(attributes.with_verb(asked, "create"))
        if not decision.allowed:
            raise attributes.forbidden(asked.group, asked.plural, asked.name, decision.reason)

    async def _resource(self, request: Request, target: RequestInfo, action: str, context: Context) -> Response:
        kind = find(self._core.scheme, target)
        if kind is None:
            if target.group and target.group not in dict(self._core.scheme.groups):
                return no_page()
            raise status_errors.no_resource()
        if kind.custom is not None:
            _check_custom(request, kind.custom, action, context)
        elif (said := DEPRECATED.get((target.group, target.version, target.plural))) is not None:
            context.warnings.append(said)
            self._metrics.deprecated(target)
        if target.subresource:
            await self._core.cache.catch_up()
            return await self._subresource(request, kind, target, action, context)
        misplaced = action == "create" if target.name else action in ("update", "patch")
        if action not in kind.verbs or misplaced:
            raise status_errors.method_not_allowed()
        if not _relaxed(request, action):
            await self._core.cache.catch_up()
        if target.group in NOT_STORED:
            codec.output_options(request, whole=True)
            body = await self._beside(context, self._question, request, kind, context)
            review = self._reviews.review(target.plural, target.namespace, body, context.user)
            return await self._beside(context, _json, await self._core.writer.offload.run(context.user.name, context.size, review), 201)
        if (target.group, target.plural) == COMPONENT_STATUSES:
            return await self._component_statuses(request, kind.resource, target)
        return await self._object(request, kind, target, action, context)

    async def _component_statuses(self, request: Request, resource: Resource, target: RequestInfo) -> Response:
        """Answer a read of ComponentStatuses, which are not stored."""
        how = codec.output_options(request)
        if target.name:
            return Response(200, codec.encode_object(resource, self._components.status(target.name), how), dict(JSON_HEADERS))
        selection = await selection_of(resource, request.query.get("labelSelector", ""), request.query.get("fieldSelector", ""))
        items = [Stored(obj, 0, b"") for obj in self._components.statuses() if selection.matches(obj)]
        return Response(200, await codec.encode_list(resource, items, {}, how), dict(JSON_HEADERS))

    async def _beside(self, context: Context, function: Callable[P, T], *args: P.args, **options: P.kwargs) -> T:
        """Return the result of a function of the body: in a worker thread if the body is large."""
        return await self._core.writer.offload.call(context.user.name, context.size, function, *args, **options)

    def _question(self, request: Request, kind: Kind, context: Context) -> Object:
        """Return the body of a review. Raises ApiError."""
        body = codec.decode(request, context, kind.resource.kind)
        self._core.writer.planner.prepare_body(kind, body, context)
        update_tracking.record_create(kind, body, context)
        return body

    async def _object(self, request: Request, kind: Kind, target: RequestInfo, action: str, context: Context) -> Response:
        resource, key = kind.resource, _key(kind, target)
        match action:
            case "get":
                how = codec.output_options(request)
                version(request.query)
                stored = self._core.reader.get(resource, key)
                if self._core.converter.converts(resource):
                    (obj,) = await self._core.convert(resource, [stored], context.user.name)
                    return self._encoded(request, resource, obj)
                body = stored.body if how.form == "object" else codec.encode_object(resource, stored.object, how)
                return Response(200, body, dict(JSON_HEADERS))
            case "list":
                return await self._list(request, resource, target, context)
            case "watch":
                return await self._watch(request, resource, target)
            case "create":
                if kind.resource.plural == "bindings":
                    body_ = await self._beside(context, codec.decode, request, context, "Binding")
                    await self._beside(context, body_validation.check_types_of, body_, "api.core.v1.Binding")
                    name = (body_.get("metadata") or {}).get("name", "")
                    if not isinstance(name, str):
                        raise BadRequest("metadata.name: must be a string")
                    return await self._bind(target.namespace, name, body_, context)
                given = await self._beside(context, codec.decode, request, context, resource.kind)
                made = await self._core.writer.create(kind, target.namespace, given, context)
                context.created_name = name_of(made)
                if (resource.group, resource.plural) == DEFINITIONS and not context.options.dry_run:
                    await self._definitions.wait_until_served(name_of(made))
                return self._encoded(request, resource, made, 201)
            case "update":
                obj = await self._beside(context, codec.decode, request, context, resource.kind)
                put = await self._core.writer.update(kind, key, obj, context)
                return self._encoded(request, resource, put, 201 if context.created_name else 200)
            case "patch":
                patch, how_ = await self._beside(context, codec.decode_patch, request, context)
                if how_ == "apply":
                    applied, new = await self._core.writer.apply(kind, key, patch, context)
                    return self._encoded(request, resource, applied, 201 if new else 200)
                return self._encoded(request, resource, await self._core.writer.patch(kind, key, patch, how_, context))
            case "delete":
                return await self._delete(request, kind, key, context)
        return await self._delete_many(request, kind, target, context)

    def _encoded(self, request: Request, resource: Resource, obj: Object, status: int = 200) -> Response:
        """Return the response with an object: with the cached encoding, if it is the stored one and is wanted whole."""
        how = codec.output_options(request)
        stored = self._core.cache.collection(resource.group, resource.plural).get(key_of(obj)) if how.form == "object" else None
        body = stored.body if stored is not None and stored.object is obj else codec.encode_object(resource, obj, how)
        return Response(status, body, dict(JSON_HEADERS))

    async def _list(self, request: Request, resource: Resource, target: RequestInfo, context: Context) -> Response:
        query, how = request.query, codec.output_options(request)
        listing, items = await self._listed(query, resource, target, context.user.name)
        return Response(200, await codec.encode_list(resource, items, listing.metadata(), how), dict(JSON_HEADERS))

    async def _listed(
        self, query: Mapping[str, str], resource: Resource, target: RequestInfo, user: str
    ) -> tuple[Listing, Sequence[Stored]]:
        """Return the page that a request selects, and its objects in the requested version."""
        fields = ",".join(filter(None, (query.get("fieldSelector", ""), f"metadata.name={target.name}" if target.name else "")))
        options = ListOptions(
            target.namespace,
            query.get("labelSelector", ""),
            fields,
            number(query.get("limit", "0")),
            query.get("continue", ""),
            query.get("resourceVersion", ""),
            query.get("resourceVersionMatch", ""),
        )
        number(query.get("timeoutSeconds", "0"))
        if found := list_errors(query):
            raise to_invalid(LIST_OPTIONS, "", found)
        late = self._core.converter.filters_after_conversion(resource, fields)
        listing = await self._core.reader.list(resource, replace(options, fields="") if late else options)
        if not self._core.converter.converts(resource):
            return listing, listing.items
        size = max((len(item.value) for item in listing.items), default=0)
        showing = self._core.converter.items(resource, listing.items, fields if late else "")
        return listing, await self._core.writer.offload.run(f"{user} reads", size, showing)

    async def _watch(self, request: Request, resource: Resource, target: RequestInfo) -> Response:
        query, how = request.query, codec.output_options(request)
        if found := watch_errors(query):
            raise to_invalid(LIST_OPTIONS, "", found)
        options = WatchOptions(
            target.namespace,
            query.get("labelSelector", ""),
            query.get("fieldSelector", ""),
            version(query),
            bookmarks := flag(query, "allowWatchBookmarks"),
            flag(query, INITIAL) if INITIAL in query else bookmarks and query.get("resourceVersion", "") in ("", "0"),
        )
        late = self._core.converter.filters_after_conversion(resource, options.fields)
        selection = await selection_of(resource, options.labels, "" if late else options.fields)
        watcher = Watcher(self._core.cache, resource, options._replace(fields="") if late else options, selection)
        asked = number(query.get("timeoutSeconds", "0"))
        seconds = asked or random.uniform(WATCH_SECONDS, 2 * WATCH_SECONDS)
        stream = WatchStream(watcher, self._core.reader, self._core.converter, resource, how, options.fields if late else "")
        lines = stream.lines(seconds, self._flows.watch_tracker.track(target, query))
        return Response(200, headers=dict(JSON_HEADERS), stream=lines, push=stream.push)

    async def _delete(self, request: Request, kind: Kind, key: Key, context: Context) -> Response:
        context.options = await self._beside(context, parse_delete_options, request, context)
        obj, gone = await self._core.writer.delete(kind, key, context)
        if not gone or strategy_of(kind.resource).returns_deleted:
            size = size_up_to(LARGE_BYTES, obj) if self._core.converter.converts(kind.resource) else 0
            showing = self._core.converter.present(kind.resource, [obj])
            (obj,) = await self._core.writer.offload.run(context.user.name, size, showing)
        if not gone or strategy_of(kind.resource).returns_deleted:
            return self._encoded(request, kind.resource, obj)
        details: Object = {"name": key.name, "kind": kind.resource.plural, "uid": uid_of(obj)}
        if kind.resource.group:
            details["group"] = kind.resource.group
        return _json({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": details})

    async def _delete_many(self, request: Request, kind: Kind, target: RequestInfo, context: Context) -> Response:
        """Delete a collection: the objects of a list with these options, one page at most."""
        context.options, how = await self._beside(context, parse_delete_options, request, context), codec.output_options(request)
        listing, items = await self._listed(request.query, kind.resource, target, context.user.name)
        for stored in items:
            metadata = stored.object["metadata"]
            try:
                await self._core.writer.delete(kind, Key(metadata.get("namespace", ""), metadata["name"]), context)
            except NotFound:
                continue  # another client deleted it meanwhile
        return Response(200, await codec.encode_list(kind.resource, items, listing.metadata(), how), dict(JSON_HEADERS))

    async def _subresource(self, request: Request, kind: Kind, target: RequestInfo, action: str, context: Context) -> Response:
        name, resource, key = target.subresource, kind.resource, _key(kind, target)
        if (resource.plural == "pods" and name in STREAMS and name != "log") or name == "proxy":
            await self._core.connect(resource, key, name, *connect_options(resource, name, request, target.rest), context)
        if resource.plural == "pods" and name in STREAMS:
            return await self._connect_handler.stream(request, key, name)
        if name == "proxy":
            return await self._connect_handler.proxy(request, resource, key, target.rest)
        if action not in kind.subresources[name].verbs:
            raise status_errors.method_not_allowed()
        if name == "scale":
            return await self._scale(request, kind, key, action, context)
        if action == "create":
            return await self._create_subresource(request, kind, key, name, context)
        if action == "get":
            return self._encoded(request, resource, await self._core.get(resource, key))
        if action == "update":
            body = await self._beside(context, codec.decode, request, context, resource.kind)
            return self._encoded(request, resource, await self._core.writer.update(kind, key, body, context, name))
        patch, how = await self._beside(context, codec.decode_patch, request, context)
        return self._encoded(request, resource, await self._core.writer.patch(kind, key, patch, how, context, name))

    async def _create_subresource(self, request: Request, kind: Kind, key: Key, name: str, context: Context) -> Response:
        form = kind.subresources[name]
        body = await self._beside(context, _decoded_part, request, form, context, key)
        if name == "token":
            body = await self._core.admit(kind.resource, key, name, body, context)
            return _json(self._reviews.token(key, body, context), 201)
        if name == "eviction" and context.guard is not None:
            context.guard("CREATE", kind.resource, name, None, self._core.reader.get(kind.resource, key).object)
        return await self._bind(key.namespace, key.name, body, context, kind.resource, name)

    async def _bind(
        self,
        namespace: str,
        name: str,
        body: Object,
        context: Context,
        resource: Resource | None = None,
        subresource: str = "binding",
    ) -> Response:
        pods = resource or Resource("", "v1", "pods", "Pod", True)
        key = Key(namespace, name)
        return _json(await self._core.create_subresource(pods, key, subresource, body, context), 201)

    async def _scale(self, request: Request, kind: Kind, key: Key, action: str, context: Context) -> Response:
        resource, form = kind.resource, kind.subresources["scale"]
        if action == "get":
            return _json(await self._core.get(resource, key, "scale"))
        if action == "update":
            wanted = await self._beside(context, _decoded_part, request, form, context, key)
            return _json(await self._core.update_scale(resource, key, lambda scale: wanted, context))
        patch, how = await self._beside(context, codec.decode_patch, request, context)
        if how == "apply":
            patch = await self._beside(context, body_validation.check_subresource_body, patch, form, context, key)
            return _json(await self._core.apply_scale(resource, key, patch, context))
        change = functools.partial(apply_patch, patch=patch, patch_type="json" if how == "json" else "merge", schema=None)
        return _json(
            await self._core.update_scale(
                resource, key, lambda scale: body_validation.check_subresource_body(change(scale), form, context, key), context
            )
        )


def _decoded_part(request: Request, form: Subresource, context: Context, key: Key) -> Object:
    """Return the body of a subresource. Raises BadRequest."""
    return body_validation.check_subresource_body(codec.decode(request, context, form.kind), form, context, key)


def _check_custom(request: Request, custom: CustomVersion, action: str, context: Context) -> None:
    """Refuse requests that custom resources don't support. Raises MethodNotAllowed, UnsupportedMediaType."""
    if custom.terminating and action == "create":
        raise MethodNotAllowed("create not allowed while custom resource definition is terminating", details={})
    if action == "patch" and codec.media_type(request) not in codec.CUSTOM_PATCHES:
        raise UnsupportedMediaType(f"{codec.UNKNOWN_FORMAT}: {', '.join(codec.CUSTOM_PATCHES)}")
    if action in ("create", "update") and codec.media_type(request) == codec.PROTOBUF:
        raise UnsupportedMediaType(f"{codec.UNKNOWN_FORMAT}: {codec.JSON}, application/yaml")
    if custom.deprecation:
        context.warnings.append(custom.deprecation)


def _key(kind: Kind, target: RequestInfo) -> Key:
    return Key(target.namespace if kind.resource.namespaced else "", target.name)


def _relaxed(request: Request, action: str) -> bool:
    """Whether a read sets a resourceVersion; without one it is consistent, as are watches with initial events.

    Source: k8s.io/apimachinery pkg/apis/meta/v1 types.go, ListOptions.sendInitialEvents.
    """
    return action in ("get", "list", "watch") and bool(request.query.get("resourceVersion"))


def _json(obj: Object, status: int = 200) -> Response:
    return Response(status, orjson.dumps(obj), dict(JSON_HEADERS))


def _drop_tracebacks(error: BaseException | None) -> None:
    """Free a refused request now. A frame that holds its own exception is a cycle, and the server rarely collects cycles."""
    while error is not None and error.__traceback__ is not None:
        error.__traceback__ = None
        error = error.__cause__ or error.__context__


def _status(error: ApiError) -> Response:
    _drop_tracebacks(error)
    headers = dict(JSON_HEADERS)
    retry = error.details.get("retryAfterSeconds")
    if retry:
        headers["Retry-After"] = str(retry)
    return Response(error.code, orjson.dumps(error.status()), headers)
