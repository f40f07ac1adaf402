"""Validation of annotations that have a meaning on pods and templates, and of the fields for the same.

Source: upstream's ValidatePodSpecificAnnotations, and the two functions that hold annotations against fields.
"""

from collections.abc import Iterator, Mapping

from moorings_core.base.component_helpers.security_profiles import APP_ARMOR, SECCOMP, SECCOMP_POD, each
from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid
from moorings_core.kubernetes.apis.core.pod.validation.security_contexts import descending
from moorings_core.ports.objects import Object, annotations_of

MIRROR = "kubernetes.io/config.mirror"
COST = "controller.kubernetes.io/pod-deletion-cost"
INT32 = range(-(2**31), 2**31)
LOCAL = "localhost/"
DEFAULTS = ("runtime/default", "docker/default")
NAMES = {"Unconfined": ("unconfined",), "RuntimeDefault": DEFAULTS}


def check(annotations: Mapping[str, str], spec: Object, path: Path) -> list[FieldError]:
    """Validate the annotations of a pod or of a template."""
    if not annotations:
        return []
    found: list[FieldError] = []
    if MIRROR in annotations and not spec.get("nodeName"):
        found.append(invalid(path.at(MIRROR), annotations[MIRROR], "must set spec.nodeName if mirror pod annotation is set"))
    if not _is_cost(annotations.get(COST, "0")):
        found.append(invalid(path.at(COST), annotations[COST], "must be a 32bit integer"))
    for key in (SECCOMP_POD, *(k for k in annotations if k.startswith(SECCOMP))):
        if key in annotations:
            found += _seccomp(annotations[key], path / key)
    names = {container.get("name") for container, _ in each(spec)}
    for key, value in annotations.items():
        if not key.startswith(APP_ARMOR):
            continue
        if (name := key.removeprefix(APP_ARMOR)) not in names:
            found.append(invalid(path.at(key), name, "container not found"))
        if value not in ("", "runtime/default", "unconfined") and not value.startswith(LOCAL):
            found.append(invalid(path.at(key), value, f'invalid AppArmor profile name: "{value}"'))
    return found


def check_update(new: Object, old: Object) -> list[FieldError]:
    """Validate the annotations of an updated pod, and their changes."""
    now, was = (annotations_of(side) for side in (new, old))
    if now == was:
        return []
    path, found = Path("metadata.annotations"), list[FieldError]()
    for key in (k for k in was if now.get(k) != was[k]):
        found += _kept(key, path, "may not remove or update")
    for key in (k for k in now if k not in was):
        found += _kept(key, path, "may not add")
    return found + check(now, new["spec"], path)


def match(annotations: Mapping[str, str], spec: Object, path: Path) -> list[FieldError]:
    """Return where an annotation and the field for the same say otherwise."""
    if not annotations:
        return []
    whole, found = spec.get("securityContext") or {}, list[FieldError]()
    if SECCOMP_POD in annotations:
        found += _matches(annotations[SECCOMP_POD], whole.get("seccompProfile"), path / "securityContext" / "seccompProfile", "seccomp")
    for container, where in each(spec, path):
        profile = (container.get("securityContext") or {}).get("seccompProfile")
        annotation = annotations.get(SECCOMP + container.get("name", ""))
        found += _matches(annotation, profile, Path(where) / "securityContext" / "seccompProfile", "seccomp")
    if (spec.get("os") or {}).get("name") == "windows":
        return found
    for container, where in each(spec, path):
        profile = (container.get("securityContext") or {}).get("appArmorProfile") or whole.get("appArmorProfile")
        annotation = annotations.get(APP_ARMOR + container.get("name", ""))
        found += _matches(annotation, profile, Path(where) / "securityContext" / "appArmorProfile", "apparmor")
    return found


def _is_cost(text: str) -> bool:
    digits = text.removeprefix("-")
    right = digits.isascii() and digits.isdigit() and (text[0] != "0" or text == "0")
    return right and int(text) in INT32


def _seccomp(profile: str, path: Path) -> list[FieldError]:
    if profile in (*DEFAULTS, "unconfined"):
        return []
    if profile.startswith(LOCAL):
        return descending(profile.removeprefix(LOCAL), path)
    return [invalid(path, profile, "must be a valid seccomp profile")]


def _kept(key: str, path: Path, words: str) -> Iterator[FieldError]:
    if key.startswith(APP_ARMOR):
        yield forbidden(path.at(key), f"{words} AppArmor annotations")
    if key == MIRROR:
        yield forbidden(path.at(key), f"{words} mirror pod annotation")


def _matches(annotation: str | None, profile: Object | None, path: Path, what: str) -> Iterator[FieldError]:
    if annotation is None or profile is None:
        return
    kind = profile.get("type")
    if kind == "Localhost" and annotation.startswith(LOCAL):
        if profile.get("localhostProfile") != annotation.removeprefix(LOCAL):
            yield forbidden(path / "localhostProfile", f"{what} profile in annotation and field must match")
    elif kind == "Localhost" or (kind in NAMES and annotation not in NAMES[kind][: None if what == "seccomp" else 1]):
        yield forbidden(path / "type", f"{what} type in annotation and field must match")
