"""Lists: of one scope or of all, filtered, ordered, in pages."""

import base64
import binascii
from collections.abc import Mapping, Sequence

from .call import Call
from .cloud import Cloud
from .documents import Json
from .errors import GceError, invalid
from .filters import compile_filter

PAGE = 500


def list_(cloud: Cloud, call: Call) -> Json:
    """Return one page of a collection."""
    paths, token = page(cloud, call, cloud.store.collection(call.path))
    items = [cloud.view(path) for path in paths]
    return envelope(cloud, call, call.path, token) | ({"items": items} if items else {})


def aggregated(cloud: Cloud, call: Call) -> Json:
    """Return one page of a collection in all scopes; a scope without any has a warning in its place.

    Unreachable zones are left out and named, as in the schemas *AggregatedList. A call without an API version fails instead.
    """
    kinds = cloud.api.scopes.get(call.collection, ())
    scopes = ["global"] if "global" in kinds else []
    scopes += [path for kind in ("regions", "zones") if kind in kinds for path in cloud.store.collection(kind)]
    unreachable = [scope for scope in scopes if scope.removeprefix("zones/") in cloud.faults.unreachable]
    if unreachable and not call.api_version:
        raise GceError(503, "backendError", f"{unreachable[0]} is unavailable.")
    scopes = [scope for scope in scopes if scope not in unreachable]
    everything = {path: item for scope in scopes for path, item in cloud.store.collection(f"{scope}/{call.collection}").items()}
    paths, token = page(cloud, call, everything)
    found = {scope: [cloud.view(path) for path in paths if path.startswith(f"{scope}/{call.collection}/")] for scope in scopes}
    items = {scope: {call.collection: items} if items else {"warning": nothing(scope)} for scope, items in found.items()}
    answer = envelope(cloud, call, f"aggregated/{call.collection}", token) | {"items": items}
    if unreachable:
        answer["unreachables"] = unreachable
        answer["items"] |= {scope: {"warning": {"code": "UNREACHABLE"}} for scope in unreachable}
    return answer


def nothing(scope: str) -> Json:
    message = f"There are no results for scope '{scope}' on this page."
    return {"code": "NO_RESULTS_ON_PAGE", "message": message, "data": [{"key": "scope", "value": scope}]}


def envelope(cloud: Cloud, call: Call, path: str, token: str) -> Json:
    """Return what a list has beside its items."""
    fields = cloud.api.schemas[call.response]["properties"]
    answer = {"kind": fields["kind"]["default"], "id": cloud.links.short(path), "selfLink": cloud.links.url(path), "nextPageToken": token}
    return {name: value for name, value in answer.items() if value and name in fields}


def page(cloud: Cloud, call: Call, resources: Mapping[str, Json]) -> tuple[list[str], str]:
    """Return the paths on the page that a call asks for, and the token of the next one."""
    text = call.parameters.get("filter", "")
    test = compile_filter(text)
    paths = [path for path in resources if not text or test(cloud.view(path))]
    if order := call.parameters.get("orderBy"):
        paths = ordered(paths, resources, order)
    start = after(paths, call.parameters.get("pageToken", ""))
    end = start + page_size(call.parameters.get("maxResults", "0"))
    token = base64.urlsafe_b64encode(paths[end - 1].encode()).decode() if end < len(paths) else ""
    return paths[start:end], token


def page_size(wanted: str) -> int:
    if not 0 <= int(wanted) <= PAGE:
        raise invalid("maxResults", wanted, f"Must be between 0 and {PAGE}.")
    return int(wanted) or PAGE


def ordered(paths: Sequence[str], resources: Mapping[str, Json], order: str) -> list[str]:
    field, _, direction = order.partition(" ")
    if (field, direction) not in (("name", ""), ("name", "asc"), ("creationTimestamp", "desc")):
        raise invalid("orderBy", order, "Only 'name' and 'creationTimestamp desc' are supported.")
    return sorted(paths, key=lambda path: resources[path][field], reverse=direction == "desc")


def after(paths: Sequence[str], token: str) -> int:
    """Return the place after the resource that a page token names, though it may be gone."""
    if not token:
        return 0
    try:
        last = base64.urlsafe_b64decode(token).decode()
    except (binascii.Error, UnicodeDecodeError) as error:
        raise invalid("pageToken", token, "Invalid page token.") from error
    return paths.index(last) + 1 if last in paths else sum(path < last for path in paths)
