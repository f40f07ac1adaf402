"""CreateOptions, UpdateOptions, PatchOptions and DeleteOptions, from a request's query, or a deletion's body if it has one.

Source: apimachinery meta/v1/validation.
"""

import re
from collections.abc import Iterator, Mapping

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.http.message import Request
from moorings_core.base.scheme.field_errors import FieldError, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.schema import check_types, named
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.encoding import codec
from moorings_core.kubernetes.api.requests.context import NO_OPTIONS, Context, WriteOptions
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.ports.errors import ApiError, BadRequest
from moorings_core.ports.objects import Object, Resource

KINDS = {"POST": "CreateOptions", "PUT": "UpdateOptions", "PATCH": "PatchOptions"}
PROPAGATIONS = ("Foreground", "Background", "Orphan")
VALIDATIONS = ("", "Ignore", "Strict", "Warn")
UNKNOWN = "unknown"
"""The field manager of clients without a User-Agent"""
LONGEST = 128
"""Bytes of a field manager's name"""
NUMBER = re.compile(r"[+-]?[0-9]+")
CONNECTIONS = ("exec", "attach", "portforward", "proxy")
"""Subresources whose query belongs to the backend"""


def parse_write_options(request: Request, target: RequestInfo) -> WriteOptions:
    """Return the options of a creation, an update or a patch. Raises Invalid."""
    if request.method not in KINDS or target.subresource in CONNECTIONS:
        return _default_options(agent(request))
    query, applying = request.query, request.method == "PATCH" and codec.PATCH_TYPES.get(codec.media_type(request)) == "apply"
    if not query:
        return _default_options("" if applying else agent(request))
    manager = query.get("fieldManager", "")
    if found := list(_wrong(request.method, query, manager, applying=applying)):
        raise _refused(KINDS[request.method], found)
    return WriteOptions(
        dry_run="dryRun" in query,
        field_validation=query.get("fieldValidation") or "Warn",
        field_manager=manager or ("" if applying else agent(request)),
        force=applying and flag(query, "force"),
    )


@memoize(256)
def _default_options(field_manager: str) -> WriteOptions:
    return WriteOptions(field_manager=field_manager)


def parse_delete_options(request: Request, context: Context) -> WriteOptions:
    """Return the options of a deletion. Raises BadRequest, Invalid."""
    if not request.body:
        return decode_delete_options(_asked(request.query), NO_OPTIONS)
    body = codec.decode(request, context)
    if (said := body.get("kind") or "DeleteOptions") != "DeleteOptions":
        raise BadRequest(f'no kind "{said}" is registered for version "{body.get("apiVersion", "")}"')
    if wrong := check_types(body, named("io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions")):
        raise BadRequest(wrong[0][1])
    return decode_delete_options(body, NO_OPTIONS)


def decode_delete_options(body: Object, base: WriteOptions) -> WriteOptions:
    """Return the options in a DeleteOptions object; base: the request that they are part of. Raises Invalid."""
    preconditions, orphan = body.get("preconditions") or {}, body.get("orphanDependents")
    propagation, tries, found = body.get("propagationPolicy"), body.get("dryRun") or [], list[FieldError]()
    if orphan is not None and propagation is not None:
        found.append(invalid("propagationPolicy", propagation, "orphanDependents and deletionPropagation cannot be both set"))
    if propagation not in (None, *PROPAGATIONS):
        found.append(not_supported("propagationPolicy", propagation, (*PROPAGATIONS, "nil")))
    if set(tries) - {"All"}:
        found.append(not_supported("dryRun", tries, ("All",)))
    if found:
        raise _refused("DeleteOptions", found)
    if orphan is not None:
        propagation = "Orphan" if orphan else "Background"
    return WriteOptions(
        dry_run=base.dry_run or bool(tries),
        grace=body.get("gracePeriodSeconds"),
        propagation=propagation or "",
        uid=preconditions.get("uid") or "",
        version=preconditions.get("resourceVersion") or "",
    )


def agent(request: Request) -> str:
    """Return the client's program by its User-Agent: the default field manager."""
    name = request.text("user-agent").partition("/")[0] or UNKNOWN
    if name.isascii() and name.isprintable() and len(name) <= LONGEST:
        return name
    shown = "".join(filter(str.isprintable, name))
    return shown.encode()[:LONGEST].decode(errors="ignore")


def flag(query: Mapping[str, str], name: str) -> bool:
    """Return whether an option is set: by any value but 0 and false."""
    return name in query and query[name].lower() not in ("0", "false")


def number(text: str) -> int:
    """Return the number that an option is. Raises BadRequest."""
    if not NUMBER.fullmatch(text):
        raise BadRequest(f'strconv.ParseInt: parsing "{text}": invalid syntax')
    return int(text)


def version(query: Mapping[str, str]) -> str:
    """Return the resourceVersion that a read of one object or a watch is to have. Raises ApiError."""
    text = query.get("resourceVersion", "")
    if text and not (text.isascii() and text.isdecimal()):
        raise ApiError(str(invalid("resourceVersion", text, f'strconv.ParseUint: parsing "{text}": invalid syntax')), reason="")
    return text


def _asked(query: Mapping[str, str]) -> Object:
    """Return a query as DeleteOptions."""
    body: Object = {name: query[name] for name in ("propagationPolicy",) if name in query}
    if "gracePeriodSeconds" in query:
        body["gracePeriodSeconds"] = number(query["gracePeriodSeconds"])
    if "orphanDependents" in query:
        body["orphanDependents"] = flag(query, "orphanDependents")
    if "dryRun" in query:
        body["dryRun"] = [query["dryRun"]]
    return body | {"preconditions": {name: query[name] for name in ("uid", "resourceVersion") if name in query}}


def _wrong(method: str, query: Mapping[str, str], manager: str, *, applying: bool) -> Iterator[FieldError]:
    if applying and not manager:
        yield required("fieldManager", "is required for apply patch")
    if method == "PATCH" and not applying and "force" in query:
        yield forbidden("force", "may not be specified for non-apply patch")
    yield from _of_manager(manager)
    if query.get("dryRun", "All") != "All":
        yield not_supported("dryRun", [query["dryRun"]], ("All",))
    if query.get("fieldValidation", "") not in VALIDATIONS:
        yield not_supported("fieldValidation", query["fieldValidation"], VALIDATIONS)


def _of_manager(name: str) -> Iterator[FieldError]:
    if len(name.encode()) > LONGEST:
        yield FieldError("FieldValueTooLong", "fieldManager", f"Too long: may not be more than {LONGEST} bytes")
    if not name.isprintable():
        for i, letter in enumerate(name):
            if not letter.isprintable():
                place = len(name[:i].encode())
                yield invalid("fieldManager", name, f"invalid character U+{ord(letter):04X} (at position {place})")


def _refused(kind: str, found: list[FieldError]) -> Exception:
    return to_invalid(Resource("meta.k8s.io", "v1", kind.lower(), kind, False), "", found)
