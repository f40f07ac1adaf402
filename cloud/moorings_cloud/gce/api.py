"""Calls of the Compute Engine API by Google's client: plain JSON in and out, at the rate that is allowed, until the cloud has done it.

Google's own futures are not used: they poll, at the public host whatever the endpoint is. `wait` returns when an operation ends.
"""

from __future__ import annotations

import json
import math
import threading
import time
import uuid
import warnings
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from moorings_cloud.engine.errors import OutcomeUnknown, ResourceNotFound
from moorings_cloud.engine.metadata_service import spare_foreign_metadata_services
from moorings_cloud.engine.rate_limit import RateLimiter
from moorings_core.base import call_log

from .api_errors import operation_error, translate
from .logged_calls import operation_of, response_of
from .partial_lists import COMPLETENESS_FIELDS, Listing, require_complete, unreachable_zones
from .paths import Json, last
from .settings import Settings

PUBLIC = "https://compute.googleapis.com"
API_VERSION = "2026-11-01"
"""The version that Google's client asks for. Calls without the client send it, too, so that the API behaves alike for both"""
# Compute Engine counts calls by the minute ("Rate quotas"): with these the default rate stays below its 1,500
BURST = 250
BURST_SECONDS = 12.5

# Seconds for an answer; for one of `wait`, which takes up to two minutes; and for an operation
TIMEOUT = 60.0
WAIT_TIMEOUT = 150.0
PATIENCE = 900.0

MOST_RESULTS = 500
"""The most that a page has"""
PLAIN_HTTP = ""
"""In place of a service: google-auth's session, without the client's messages"""
DELETES = ("delete", "remove_instances", "detach_disk")
SCOPES = ("https://www.googleapis.com/auth/compute",)


class Request:
    """The ids of the calls that one change consists of: all have what its token begins with, so that they are found again."""

    def __init__(self, token: str) -> None:
        self._start, self._number = start_of(token), 0

    def next(self) -> str:
        """Return the id of the next call."""
        self._number += 1
        return f"{self._start}{self._number:02x}"


def start_of(token: str) -> str:
    """Return what the ids of all calls for a token begin with."""
    return str(uuid.UUID(token))[:-2]


class Api:
    """Thread-safe. Services are named as in google.cloud.compute_v1.services, e.g. "region_backend_services"."""

    def __init__(self, settings: Settings) -> None:
        self._settings, self.project = settings, settings.project
        self._limiter = RateLimiter(settings.rate, min(math.ceil(settings.rate * BURST_SECONDS) + 1, BURST))
        self._lock = threading.Lock()
        self._idle: defaultdict[str, list[Any]] = defaultdict(list)
        self._credentials: Any = None

    def get(self, service: str, method: str = "get", /, **fields: str) -> Json | None:
        """Return a resource, None where there is none."""
        try:
            return self._call(service, method, fields)
        except ResourceNotFound:
            return None

    def page(self, service: str, method: str = "list", *, limit: int = 0, **fields: Any) -> tuple[list[Json], str]:
        """Return what a page of a list has, an aggregated one without its scopes, and the token of the next page or ""."""
        page = self._call(service, method, {"max_results": min(limit or MOST_RESULTS, MOST_RESULTS)} | fields)
        if method == "aggregated_list":
            require_complete(page, [self._settings.region])
        items = page.get("items") or ()
        found = list(items) if not isinstance(items, Mapping) else [each for _, scope in sorted(items.items()) for each in _entries(scope)]
        return found, page.get("nextPageToken") or ""

    def list_all(self, service: str, method: str = "list", **fields: Any) -> list[Json]:
        """Return all that a service lists, from all pages; an aggregated list without its scopes."""
        found, token = self.page(service, method, **fields)
        while token:
            more, token = self.page(service, method, page_token=token, **fields)
            found += more
        return found

    def reachable(self, service: str, **fields: Any) -> Listing:
        """Return an aggregated list from all pages, even if it lacks some zones."""
        query = {"max_results": MOST_RESULTS} | fields
        return self._gather(lambda token: self._call(service, "aggregated_list", query | ({"page_token": token} if token else {})))

    def machines(self, fields: str, /, **query: str) -> Listing:
        """Return the instances of the project with these fields alone, e.g. "name,tags/items": there may be thousands, of many fields."""
        path = f"projects/{self.project}/aggregated/instances"
        parameters = {"fields": f"nextPageToken,{COMPLETENESS_FIELDS},items/*/instances({fields})", "maxResults": "500", **query}
        return self._gather(lambda token: self._http("GET", path, parameters | ({"pageToken": token} if token else {})))

    def _gather(self, read_page: Callable[[str], Json]) -> Listing:
        listing = Listing([], set())
        token = ""
        while True:
            page = read_page(token)
            listing.unreachable.update(unreachable_zones(page, self._settings.region))
            listing.items.extend(each for _, scope in sorted((page.get("items") or {}).items()) for each in _entries(scope))
            if not (token := page.get("nextPageToken") or ""):
                return listing

    def write(self, service: str, method: str, request: Request, **fields: Any) -> Json:
        """Change something and return its operation once that has ended. FIELD_resource: a body. Raises CloudError."""
        operation = self.begin(service, method, request.next(), **fields)
        return self.finish(operation, fields.get("project", self.project), deletes=method in DELETES)

    def begin(self, service: str, method: str, request_id: str, **fields: Any) -> Json:
        """Begin to change something and return its operation. With the same request_id it has effect once."""
        return self._call(service, f"{method}_unary", fields | {"request_id": request_id}, deletes=method in DELETES)

    def patch(self, path: str, body: Json, request: Request, **fields: str) -> Json:
        """Change a resource by the JSON that is given: the messages of Google's client can't say that a list is to be empty."""
        return self.finish(self._http("PATCH", path, fields | {"requestId": request.next()}, body), path.split("/")[1])

    def begin_update(self, path: str, body: Json, request_id: str) -> Json:
        """Begin to change these fields of a disk. `paths` is a repeated parameter, of which Google's client can send only one."""
        return self._http("PATCH", path, {"paths": list(body), "requestId": request_id}, body | {"name": last(path)})

    def rest(self, api: str, verb: str, path: str, parameters: Mapping[str, str] | None = None, body: Json | None = None) -> Json:
        """Call version 1 of another of Google's APIs, such as "iam"."""
        return self._request(verb, f"{self.endpoint_of(api)}/v1/{path}", parameters or {}, body)

    def endpoint_of(self, api: str) -> str:
        """Return the URL of another API. The file's endpoint serves them all, unless its name begins with "compute"."""
        return (self._settings.endpoint.rstrip("/") or PUBLIC).replace("https://compute", f"https://{api}")

    def finish(self, operation: Json, project: str, *, deletes: bool = False) -> Json:
        """Wait for the end of an operation. Raises CloudError where it has failed."""
        end = time.monotonic() + PATIENCE
        scope = next((name for name in ("zone", "region") if operation.get(name)), "global")
        named = {"project": project, "operation": operation["name"]} | ({} if scope == "global" else {scope: last(operation[scope])})
        while operation.get("status") != "DONE":
            begun = time.monotonic()
            if begun > end:
                raise OutcomeUnknown(f"operation {operation['name']} has not finished after {PATIENCE:.0f} s")
            operation = self._call(f"{scope}_operations", "wait", named, deletes=deletes)
            if operation.get("status") != "DONE":  # the API may answer early
                time.sleep(max(begun + 1 - time.monotonic(), 0))
        if error := operation_error(operation):
            raise error
        return operation

    def _call(self, service: str, method: str, fields: Mapping[str, Any], *, deletes: bool = False) -> Json:
        request = {"project": self.project} | {name: _body(name, value) for name, value in fields.items()}
        timeout = WAIT_TIMEOUT if method == "wait" else TIMEOUT

        def send(client: Any) -> Json:
            return _json(getattr(client, method)(request=request, retry=None, timeout=timeout))

        return self._repeated(service, f"{service}.{method.removesuffix('_unary')}", send, deletes=deletes)

    def _http(self, verb: str, path: str, parameters: Mapping[str, str | list[str]], body: Json | None = None) -> Json:
        url = f"{self._settings.endpoint.rstrip('/') or PUBLIC}/compute/v1/{path}"
        return self._request(verb, url, parameters, body, headers={"X-Goog-Api-Version": API_VERSION})

    def _request(
        self, verb: str, url: str, parameters: Mapping[str, str | list[str]], body: Json | None, headers: dict[str, str] | None = None
    ) -> Json:
        def send(session: Any) -> Json:
            return _checked(session.request(verb, url, params=parameters, json=body, headers=headers, timeout=TIMEOUT))

        return self._repeated(PLAIN_HTTP, operation_of(verb, url), send)

    def _repeated(self, service: str, operation: str, call: Callable[[Any], Json], *, deletes: bool = False) -> Json:
        """Make a call, again where its answer is lost: it has the same id, by which the API recognizes it."""

        def attempt() -> Json:
            with self._client(service) as client:
                return call_log.logged(operation, lambda: call(client), response_of)

        return self._limiter.call(attempt, translate, repeat=True, deletes=deletes)

    @contextmanager
    def _client(self, service: str) -> Iterator[Any]:
        """Lend a client to one call. A shared one would keep only ten connections, and has no setting for more."""
        with self._lock:
            idle = self._idle[service]
            client = idle.pop() if idle else self._connect(service)
        try:
            yield client
        finally:
            idle.append(client)

    def _connect(self, service: str) -> Any:
        endpoint = self._settings.endpoint.rstrip("/")
        spare_foreign_metadata_services()
        self._credentials = self._credentials or self._load_credentials()
        if service == PLAIN_HTTP:
            return _session(self._credentials)
        kind = getattr(import_client(), f"{_camel(service)}Client")
        return kind(credentials=self._credentials, client_options={"api_endpoint": endpoint} if endpoint else None)

    def _load_credentials(self) -> Any:
        return load_credentials(self._settings, SCOPES)


def import_client() -> Any:
    """Return Google's client. The first time takes seconds, and settles whether it may ask the metadata service."""
    spare_foreign_metadata_services()
    from google.cloud import compute_v1

    return compute_v1


def load_credentials(settings: Settings, scopes: Sequence[str], quota_project: str | None = None) -> Any:
    """Return those of `credentialsFile`, else the application default credentials. They are never sent in the clear."""
    import google.auth
    from google.auth.credentials import AnonymousCredentials

    if settings.endpoint.startswith("http://"):
        return AnonymousCredentials()  # type: ignore[no-untyped-call]
    if not (file := settings.credentials_file):
        return google.auth.default(scopes=scopes, quota_project_id=quota_project)[0]
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # it warns of files of strangers, and this one was named by whoever runs the cluster
        return google.auth.load_credentials_from_file(file, scopes=scopes, quota_project_id=quota_project)[0]  # type: ignore[no-untyped-call]


def _session(credentials: Any) -> Any:
    """Return a session that authenticates as the client's transports do: a service account signs its own tokens."""
    from google.auth.transport.requests import AuthorizedSession
    from google.oauth2 import service_account

    if isinstance(credentials, service_account.Credentials):
        credentials = credentials.with_always_use_jwt_access(True)  # type: ignore[no-untyped-call]
    return AuthorizedSession(credentials, default_host=PUBLIC.removeprefix("https://"))  # type: ignore[no-untyped-call]


def require_success(response: Any) -> None:
    """Raise GoogleAPICallError for an answer that is an error."""
    from google.api_core.exceptions import from_http_response

    if response.status_code >= 400:
        raise from_http_response(response)  # type: ignore[no-untyped-call]


def _checked(response: Any) -> Json:
    require_success(response)
    found: Json = response.json()
    return found


def _camel(name: str) -> str:
    return "".join(part.capitalize() for part in name.split("_"))


def _body(name: str, value: Any) -> Any:
    """Return a field of a request; "health_check_resource" is a HealthCheck."""
    if not name.endswith("_resource"):
        return value
    return getattr(import_client(), _camel(name.removesuffix("_resource"))).from_json(json.dumps(value))


def _json(answer: Any) -> Json:
    """Return an answer as the API wrote it; of a list the page that was read."""
    from google.protobuf.json_format import MessageToDict

    message = next(iter(answer.pages)) if hasattr(type(answer), "pages") else answer
    found: Json = MessageToDict(type(message).pb(message))
    return found


def _entries(scope: Mapping[str, Any]) -> Iterable[Json]:
    """Return what one scope of an aggregated list has."""
    return [each for name, values in scope.items() if name != "warning" for each in values]
