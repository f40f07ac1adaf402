"""Status of CustomResourceDefinitions: accepted names, Established. Source: apiextensions controller/status, establish."""

import copy
from collections.abc import Iterable

from moorings_core.ports.conditions import dated
from moorings_core.ports.objects import Object, condition_status, status_of

from . import crd_strategy, structural_schema
from .crd_strategy import SPEC


def calculate_status(crd: Object, others: Iterable[Object], now: str) -> Object:
    """Return the status that a definition should have among the others of its group; the same object where nothing changes."""
    status = copy.deepcopy(status_of(crd))
    names, trouble = _accepted(crd, others)
    status["acceptedNames"] = names
    conditions: list[Object] = list(status.get("conditions") or ())
    accepted = trouble is None
    reason, message = trouble or ("NoConflicts", "no conflicts found")
    _put(conditions, "NamesAccepted", accepted, reason, message, now)
    if condition_status(crd, "Established") != "True":
        if accepted:
            _put(conditions, "Established", True, "InitialNamesAccepted", "the initial names have been accepted", now)
        else:
            _put(conditions, "Established", False, "NotAccepted", "not all names are accepted", now)
    _approval(crd, conditions, now)
    _structure(crd, conditions, now)
    status["conditions"] = conditions
    return status


def _accepted(crd: Object, others: Iterable[Object]) -> tuple[Object, tuple[str, str] | None]:
    """Return the names a definition has, and (reason, words) where another has one that it requests."""
    taken, kinds = set[str](), set[str]()
    for other in others:
        held = status_of(other).get("acceptedNames") or {}
        taken |= {held.get("plural", ""), held.get("singular", ""), *(held.get("shortNames") or ())} - {""}
        kinds |= {held.get("kind", ""), held.get("listKind", "")} - {""}
    asked, had = crd["spec"]["names"], status_of(crd).get("acceptedNames") or {}
    names: Object = {k: v for k, v in had.items() if v}
    trouble: tuple[str, str] | None = None
    for field, reason, used in (
        ("plural", "PluralConflict", taken),
        ("singular", "SingularConflict", taken),
        ("shortNames", "ShortNamesConflict", taken),
        ("kind", "KindConflict", kinds),
        ("listKind", "ListKindConflict", kinds),
    ):
        wanted = asked.get(field)
        lost = _lost(wanted, had.get(field), used)
        if lost:
            trouble = (reason, ", ".join(f'"{name}" is already in use' for name in lost))
        elif wanted:
            names[field] = wanted
        else:
            names.pop(field, None)
    if asked.get("categories"):
        names["categories"] = asked["categories"]
    else:
        names.pop("categories", None)
    return {"kind": "", "plural": ""} | names, trouble


def _lost(wanted: object, had: object, used: set[str]) -> list[str]:
    asked = wanted if isinstance(wanted, list) else [wanted]
    known = had if isinstance(had, list) else [had]
    return [name for name in asked if name and name not in known and name in used]


def _approval(crd: Object, conditions: list[Object], now: str) -> None:
    state = crd_strategy.approval(crd)
    if state is None:
        return
    kind = "KubernetesAPIApprovalPolicyConformant"
    words = {"missing": "Missing", "invalid": "Invalid", "bypassed": "Unapproved", "approved": "Approved"}
    _put(conditions, kind, state[0] == "approved", f"{words[state[0]]}Annotation", state[1], now)


def _structure(crd: Object, conditions: list[Object], now: str) -> None:
    found = []
    for index, version in enumerate(crd["spec"]["versions"]):
        schema = (version.get("schema") or {}).get("openAPIV3Schema")
        if isinstance(schema, dict):
            found += structural_schema.violations(schema, (SPEC / "versions").at(index) / "schema" / "openAPIV3Schema")
    if found:
        texts = [str(error) for error in found]
        _put(conditions, "NonStructuralSchema", True, "Violations", texts[0] if len(texts) == 1 else f"[{', '.join(texts)}]", now)
    else:
        conditions[:] = [c for c in conditions if c.get("type") != "NonStructuralSchema"]


def terminating(crd: Object, holds: bool, reason: str, message: str, now: str) -> Object:
    """Return the status of a definition that is being deleted, or is about to be."""
    status = copy.deepcopy(status_of(crd))
    conditions = list(status.get("conditions") or ())
    _put(conditions, "Terminating", holds, reason, message, now)
    return {**status, "conditions": conditions}


def mark_terminating(obj: Object, finalizers: list[str], now: str) -> Object:
    """Return a definition marked for deletion: its objects are deleted first."""
    text = "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon"
    kept = finalizers if crd_strategy.CLEANUP in finalizers else [*finalizers, crd_strategy.CLEANUP]
    metadata = {**obj["metadata"], "deletionTimestamp": now, "finalizers": kept}
    return {**obj, "metadata": metadata, "status": terminating(obj, True, "InstanceDeletionPending", text, now)}


def _put(conditions: list[Object], kind: str, holds: bool, reason: str, message: str, now: str) -> None:
    new: Object = {"type": kind, "status": "True" if holds else "False", "reason": reason, "message": message}
    for index, old in enumerate(conditions):
        if old.get("type") == kind:
            conditions[index] = dated(new, old, now)
            return
    conditions.append({"lastTransitionTime": now, **new})
