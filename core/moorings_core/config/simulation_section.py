"""The schema of simulated nodes in the cluster file: entries of lab.nodes with `runtime: simulated`, and lab.simulation."""

import re
from collections.abc import Mapping
from typing import Any

from moorings_core.base.values import names
from moorings_core.config.yaml_reader import amount
from moorings_core.ports.simulation import SIMULATED, Outage, PodRule, SimulatedGroup, SimulationConfig, Span

from .yaml_reader import (
    Cursor,
    Parser,
    choice,
    duration_in,
    free_form,
    integer,
    labels,
    list_of,
    name,
    network,
    number,
    record,
    schema_of,
    text,
    with_schema,
)

MOST_NODES = 50_000
MOST_PODS = 10_000
TAINT = r"([^=:]+)(?:=([^=:]*))?:(NoSchedule|PreferNoSchedule|NoExecute)"


def _amount(cursor: Cursor) -> int:
    """It has a schema of its own, because `with_schema` on `amount` would also change the kubelet's fields."""
    return amount(cursor)


def _seconds(cursor: Cursor) -> float:
    """Unlike `yaml_reader.duration`, it has the schema below: `with_schema` changes a parser for all its users."""
    return duration_in(str(cursor.value()), cursor)


def _span(cursor: Cursor) -> Span:
    least, dash, most = str(cursor.value()).partition("-")
    span = Span(duration_in(least, cursor), duration_in(most if dash else least, cursor))
    if span.least > span.most:
        raise cursor.fail(f"expected the shorter duration first, as in 1s-5s, got {cursor.describe()}")
    return span


def _share(cursor: Cursor) -> float:
    written = re.fullmatch(r"([0-9]{1,3}(\.[0-9]{1,9})?)%", str(cursor.value()))
    if not written or float(written[1]) > 100:
        raise cursor.fail(f"expected a share from 0% to 100%, got {cursor.describe()}")
    return float(written[1]) / 100


def taint(cursor: Cursor) -> Mapping[str, str]:
    """Parse KEY[=VALUE]:EFFECT."""
    found = re.fullmatch(TAINT, text(cursor))
    if not found:
        raise cursor.fail(f"expected a taint such as gpu=true:NoSchedule, got {cursor.describe()}")
    if wrong := names.label_key(found[1]) or names.label_value(found[2] or ""):
        raise cursor.fail(f"{found[0]} is not a valid taint: {wrong}")
    return {"key": found[1], **({"value": found[2]} if found[2] else {}), "effect": found[3]}


def _resources(cursor: Cursor) -> dict[str, int]:
    for key, child in cursor.fields().items():
        if names.label_key(key) or not ("/" in key or key.startswith("hugepages-")):
            raise child.fail("expected an extended resource such as example.org/gpu, or hugepages-2Mi")
    return {key: amount(child) for key, child in cursor.fields().items()}


def _zone(cursor: Cursor) -> str:
    if wrong := names.label_value(text(cursor)):
        raise cursor.fail(f"{cursor.describe()} is not a valid zone: {wrong}")
    return text(cursor)


for _parser in (_seconds, _span):
    with_schema(_parser, {"type": ["string", "integer"], "examples": ["200ms", "1h30m"]})
with_schema(_amount, {"type": ["string", "integer"], "examples": ["256Gi"]})
with_schema(_share, {"type": "string", "pattern": "^[0-9.]+%$"})
with_schema(taint, {"type": "string", "pattern": f"^{TAINT}$"})
with_schema(_resources, {"type": ["object", "null"], "additionalProperties": schema_of(_amount)})
with_schema(_zone, schema_of(text))
GROUP_FIELDS: dict[str, tuple[str, Parser[Any]]] = {
    "runtime": ("runtime", choice("simulated")),
    "name": ("name", name),
    "prefix": ("prefix", name),
    "count": ("count", integer(1, MOST_NODES)),
    "cpu": ("cpu", number(0.001)),
    "memory": ("memory", _amount),
    "pods": ("pods", integer(0, MOST_PODS)),
    "ephemeralStorage": ("ephemeral_storage", _amount),
    "resources": ("resources", _resources),
    "labels": ("labels", labels),
    "zones": ("zones", list_of(_zone)),
    "taints": ("taints", list_of(taint)),
}


def group(cursor: Cursor) -> SimulatedGroup:
    """Parse an entry of lab.nodes with `runtime: simulated`. Its taints come after the one that keeps ordinary pods away."""
    values: dict[str, Any] = record(dict, GROUP_FIELDS)(cursor)
    del values["runtime"]
    if values.get("count", 1) > 1 and "name" in values:
        raise cursor.fail("`name` and `count` can't be combined: use `prefix` in place of `name`")
    if len(prefix := values.pop("prefix", "sim")) > 57:
        raise cursor.at("prefix").fail("expected at most 57 characters, so that the numbers fit into a name")
    if values.get("cpu", 0) > 1e6:
        raise cursor.at("cpu").fail("expected at most 1000000 cores")
    own = values.get("taints", ())
    values["taints"] = own if any(entry["key"] == SIMULATED for entry in own) else (*SimulatedGroup().taints, *own)
    values.setdefault("name", f"{prefix}-")
    return SimulatedGroup(**values)


_POD_RULE = record(
    PodRule,
    {
        "namespace": ("namespace", name),
        "matchLabels": ("match_labels", labels),
        "startAfter": ("start_after", _span),
        "runFor": ("run_for", _span),
        "failureRate": ("failure_rate", _share),
        "exitCode": ("exit_code", integer(1, 255)),
        "stopAfter": ("stop_after", _span),
    },
)
_OUTAGE = record(
    Outage,
    {
        "matchLabels": ("match_labels", labels),
        "share": ("share", _share),
        "after": ("after", _seconds),
        "duration": ("duration", _seconds),
        "every": ("every", _seconds),
    },
)


def _pod_rule(cursor: Cursor) -> PodRule:
    rule = _POD_RULE(cursor)
    if rule.failure_rate and rule.run_for is None:
        raise cursor.fail("failureRate needs the field runFor: only a pod that finishes can fail")
    return rule


def _outage(cursor: Cursor) -> Outage:
    outage = _OUTAGE(cursor)
    if outage.every and not (0 < outage.duration < outage.every and outage.every >= 1):
        raise cursor.fail("an outage that repeats needs `every` of at least 1s, and a shorter `duration`")
    return outage


def _lease_renew(cursor: Cursor) -> float:
    if not 0.1 <= _seconds(cursor) <= 30:
        raise cursor.fail(f"expected a duration from 100ms to 30s, got {cursor.describe()}")
    return _seconds(cursor)


def _pod_cidrs(cursor: Cursor) -> tuple[str, ...]:
    found = list_of(network)(cursor)
    if not found or len({":" in cidr for cidr in found}) != len(found):
        raise cursor.fail("expected one range, or one of each address family")
    return found


def _stage(cursor: Cursor) -> dict[str, Any] | str:
    if not isinstance(cursor.value(), str):
        return free_form(cursor)
    if not text(cursor).startswith("/"):
        raise cursor.fail("expected a Stage, or the absolute path of a file or directory with some")
    return text(cursor)


simulation = record(
    SimulationConfig,
    {
        "podCIDRs": ("pod_cidrs", with_schema(_pod_cidrs, schema_of(list_of(network)))),
        "leaseRenew": ("lease_renew", with_schema(_lease_renew, schema_of(_seconds))),
        "pods": ("pods", list_of(with_schema(_pod_rule, schema_of(_POD_RULE)))),
        "outages": ("outages", list_of(with_schema(_outage, schema_of(_OUTAGE)))),
        "stages": ("stages", list_of(with_schema(_stage, {"type": ["string", "object"]}))),
    },
)
