"""Validation of object metadata, for every kind."""

from collections.abc import Callable

from moorings_core.base.scheme.facts import is_built_in
from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, required
from moorings_core.base.values import names
from moorings_core.ports.objects import Object, Resource, finalizers_of

from .formats import named, qualified

MAX_ANNOTATION_BYTES = 256 * 1024
METADATA = Path("metadata")
NAME = METADATA / "name"
LABELS = METADATA / "labels"
ANNOTATIONS = METADATA / "annotations"
OWNERS = METADATA / "ownerReferences"
OWNER = ("apiVersion", "kind", "name", "uid", "controller", "blockOwnerDeletion")
"""The fields of a reference to an owner, of which the first four must be there"""
STANDARD_FINALIZERS = ("kubernetes", "orphan", "foregroundDeletion")
ANY_FINALIZER = {"admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io", "coordination.k8s.io", "node.k8s.io"}
"""Groups whose kinds are held to the rules of any API's objects only"""


def check(resource: Resource, obj: Object, rule: Callable[[str], str]) -> list[FieldError]:
    """Validate an object's metadata. rule: returns what is wrong with a name, "" for nothing."""
    metadata = obj["metadata"]
    found: list[FieldError] = []
    name = metadata.get("name", "")
    if prefix := metadata.get("generateName"):
        found += named(f"{prefix[:-2]}a" if len(prefix) > 1 and prefix.endswith("-") else prefix, METADATA / "generateName", rule)
    if not name:
        found.append(required(NAME, "name or generateName is required"))
    else:
        found += named(name, NAME, rule)
    if labels := metadata.get("labels"):
        found += check_labels(labels, LABELS)
    if annotations := metadata.get("annotations"):
        found += check_annotations(annotations, ANNOTATIONS)
    if owners := metadata.get("ownerReferences"):
        found += _owners(owners)
    if finalizers := metadata.get("finalizers"):
        found += _finalizers(resource, finalizers)
    return found


def _finalizers(resource: Resource, given: list[str]) -> list[FieldError]:
    path = METADATA / "finalizers"
    found = [error for finalizer in given for error in qualified(finalizer, path)]
    if {"orphan", "foregroundDeletion"} <= set(given):
        found.append(invalid(path, given, "finalizer orphan and foregroundDeletion cannot be both set"))
    return found + [invalid(path.at(i), f, complaint) for i, f in enumerate(given) if (complaint := _unqualified(resource, f))]


def _unqualified(resource: Resource, finalizer: str) -> str:
    """Most built-in kinds know their plain finalizers; definitions, some others and custom resources may have any."""
    if "/" in finalizer or finalizer in STANDARD_FINALIZERS or resource.group in ANY_FINALIZER or not is_built_in(resource):
        return ""
    return "name is neither a standard finalizer name nor is it fully qualified"


def check_update(new: Object, old: Object) -> list[FieldError]:
    """Return which metadata may not change, or not any more."""
    found = []
    for field in ("name", "namespace"):
        if new["metadata"].get(field, "") != old["metadata"].get(field, ""):
            found.append(invalid(METADATA / field, new["metadata"].get(field, ""), "field is immutable"))
    if "deletionTimestamp" in old["metadata"]:
        known = set(finalizers_of(old))
        added = [f for f in finalizers_of(new) if f not in known]
        if added:
            listed = ", ".join(f'"{f}"' for f in added)
            detail = f"no new finalizers can be added if the object is being deleted, found new finalizers []string{{{listed}}}"
            found.append(forbidden(METADATA / "finalizers", detail))
    return found


def check_labels(labels: Object, path: Path) -> list[FieldError]:
    """Return which labels have an impossible key or value."""
    found = []
    for key, value in labels.items():
        if not names.is_usual_label(key, str(value)):
            found += qualified(key, path)
            found += named(str(value), path, names.label_value)
    return found


def check_annotations(annotations: Object, path: Path) -> list[FieldError]:
    """Return which annotations have an impossible key, and whether they are too many."""
    found = [invalid(path, key, complaint) for key in annotations for complaint in names.label_key_complaints(key.lower())]
    if sum(len(k) + len(str(v)) for k, v in annotations.items()) > MAX_ANNOTATION_BYTES:
        found.append(FieldError("FieldValueTooLong", path, f"Too long: may not be more than {MAX_ANNOTATION_BYTES} bytes"))
    return found


def _owners(owners: list[Object]) -> list[FieldError]:
    found: list[FieldError] = []
    for i, owner in enumerate(owners):
        path = OWNERS.at(i)
        version = owner.get("apiVersion", "")
        if version and (version.count("/") > 1 or version.endswith("/")):
            found.append(invalid(path / "apiVersion", version, "must be <group>/<version> or <version>"))
        found += [required(path / field, "must not be empty") for field in OWNER[:4] if not owner.get(field)]
        if (version, owner.get("kind")) == ("v1", "Event"):
            found.append(invalid(path, _shown(owner), "/v1, Kind=Event is disallowed from being an owner"))
    controllers = [f"{o.get('kind', '')}/{o.get('name', '')}" for o in owners if o.get("controller")]
    shown = [_shown(owner) for owner in owners] if len(controllers) > 1 else []
    for other in controllers[1:]:
        detail = f'Only one reference can have Controller set to true. Found "true" in references for {controllers[0]} and {other}'
        found.append(invalid(OWNERS, shown, detail))
    return found


def _shown(owner: Object) -> Object:
    """Return a reference as upstream shows it."""
    return {field: owner.get(field, "") for field in OWNER if field in owner or field in OWNER[:4]}
