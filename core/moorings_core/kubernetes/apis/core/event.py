"""Event (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/apis/core/validation/events.go.
"""

import datetime

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import Column, field_column, format_age
from moorings_core.base.scheme.validation.formats import qualified
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, name_of, namespace_of


def set_defaults(event: Object) -> None:
    for field in ("eventTime", "firstTimestamp", "lastTimestamp"):
        event.setdefault(field, None)
    event.setdefault("source", {})
    for field in ("reportingComponent", "reportingInstance"):
        event.setdefault(field, "")


def set_new_event_defaults(event: Object) -> None:
    for field in ("deprecatedFirstTimestamp", "deprecatedLastTimestamp"):
        event.setdefault(field, None)
    event.setdefault("deprecatedSource", {})


MOST = 128
NOTE_MOST = 1024
OTHER_HOME = "does not match event.namespace"
UNSET = "needs to be unset"
TYPES = ("Normal", "Warning")
DEPRECATED = (("deprecatedFirstTimestamp", "firstTimestamp"), ("deprecatedLastTimestamp", "lastTimestamp"), ("deprecatedCount", "count"))
FIXED = (
    ("regarding", "involvedObject"), ("reason", "reason"), ("note", "message"), ("deprecatedSource", "source"), *DEPRECATED,
    ("type", "type"), ("action", "action"), ("related", "related"), ("reportingController", "reportingController"),
    ("reportingInstance", "reportingInstance"),
)  # fmt: skip
"""Fields of the new form that stay as they were, with the names that upstream's internal form has for them"""
TEXTS = ("reason", "message", "type", "action", "reportingController", "reportingInstance")


def validate(obj: Object) -> list[FieldError]:
    return _any(obj, obj.get("involvedObject") or {}, "message", "reportingComponent")


def validate_new_event(obj: Object) -> list[FieldError]:
    found = _any(obj, obj.get("regarding") or {}, "note", "reportingController") + _series(obj)
    if not obj.get("eventTime"):
        found.append(required(Path("eventTime")))
    if obj.get("type") not in TYPES:
        found.append(invalid("type", "", f"has invalid value: {obj.get('type', '')}"))
    found += [invalid(shown, "", UNSET) for field, shown in DEPRECATED if obj.get(field)]
    if any((obj.get("deprecatedSource") or {}).get(field) for field in ("component", "host")):
        found.append(invalid("source", "", UNSET))
    return found


def _series(obj: Object) -> list[FieldError]:
    series, found = obj.get("series"), list[FieldError]()
    if series is None:
        return []
    if series.get("count", 0) < 2:
        found.append(invalid("series.count", "", "should be at least 2"))
    return found + ([] if series.get("lastObservedTime") else [required(Path("series.lastObservedTime"))])


def _any(obj: Object, about: Object, text: str, controller: str) -> list[FieldError]:
    """Validate an event of either form; `text` and `controller` are what fields are called in this one."""
    home, theirs, path = namespace_of(obj), about.get("namespace", ""), Path("involvedObject") / "namespace"
    if not obj.get("eventTime"):
        right = home in ("", "default") if not theirs else home == theirs
        return [] if right else [invalid(path, theirs, OTHER_HOME)]
    found = [] if theirs or home in ("default", "kube-system") else [invalid(path, theirs, OTHER_HOME)]
    found += [] if obj.get(controller) else [required(Path(controller))]
    found += qualified(obj.get(controller, ""), Path(controller))
    for field in ("reportingInstance", "action", "reason"):
        if not obj.get(field):
            found.append(required(Path(field)))
        elif len(obj[field]) > MOST:
            found.append(invalid(field, "", f"can have at most {MOST} characters"))
    return found + ([invalid("message", "", f"can have at most {NOTE_MOST} characters")] if len(obj.get(text, "")) > NOTE_MOST else [])


def validate_new_event_update(new: Object, old: Object) -> list[FieldError]:
    found = _any(new, new.get("regarding") or {}, "note", "reportingController")
    found += _series(new) if new.get("series") != old.get("series") else []
    changed = ((shown, new.get(field)) for field, shown in FIXED if new.get(field) != old.get(field))
    return found + [invalid(shown, "" if shown in TEXTS and value is None else value, "field is immutable") for shown, value in changed]


def _event_object(event: Object, _: datetime.datetime) -> str:
    about = event.get("involvedObject") or {}
    return "/".join(filter(None, (about.get("kind", "").lower(), about.get("name"))))


def _first_seen(event: Object, now: datetime.datetime) -> str:
    return format_age(event.get("firstTimestamp") or event.get("eventTime"), now)


def _last_seen(event: Object, now: datetime.datetime) -> str:
    if event.get("series") is not None:
        return format_age(event["series"].get("lastObservedTime"), now)
    return format_age(event["lastTimestamp"], now) if event.get("lastTimestamp") else _first_seen(event, now)


def _seen(event: Object, _: datetime.datetime) -> int:
    series = event.get("series")
    return int(series.get("count", 0)) if series is not None else int(event.get("count") or 1)


def _event_source(event: Object, _: datetime.datetime) -> str:
    source = event.get("source") or {}
    component = source.get("component") or event.get("reportingComponent") or ""
    instance = source.get("host") or event.get("reportingInstance")
    return f"{component}, {instance}" if instance else component


COLUMNS = (
    Column("Last Seen", _last_seen),
    field_column("Type", "type", ""),
    field_column("Reason", "reason", ""),
    Column("Object", _event_object),
    field_column("Subobject", "involvedObject.fieldPath", "", priority=1),
    Column("Source", _event_source, priority=1),
    Column("Message", lambda o, _: (o.get("message") or "").strip()),
    Column("First Seen", _first_seen, priority=1),
    Column("Count", _seen, priority=1),
    Column("Name", lambda o, _: name_of(o), priority=1, format="name"),
)

EVENT = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    columns=COLUMNS,
    allows_create_on_update=True,
)


NEW_EVENT = Strategy(
    set_defaults=set_new_event_defaults,
    validate=validate_new_event,
    validate_update=validate_new_event_update,
    columns=COLUMNS,
    allows_create_on_update=True,
    update_validation="alone",
)
