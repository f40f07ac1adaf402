"""Validation of pods and pod templates; `pod_spec` validates what both have."""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid
from moorings_core.base.scheme.validation.metadata import check_annotations, check_labels
from moorings_core.kubernetes.apis.core.pod.validation import containers, pod_annotations
from moorings_core.kubernetes.apis.core.pod.validation.pod_spec import RESTART_POLICIES, pod_spec
from moorings_core.ports.objects import Object, annotations_of, spec_of


def pod(obj: Object) -> list[FieldError]:
    """Validate a pod."""
    spec, path = spec_of(obj), Path("spec")
    found = pod_annotations.check(annotations_of(obj), spec, Path("metadata.annotations"))
    found += pod_spec(spec, path, name=obj["metadata"].get("name", ""))
    if spec.get("terminationGracePeriodSeconds", 0) < 0:
        text = "must be greater than or equal to 0"
        found.append(invalid(path / "terminationGracePeriodSeconds", spec["terminationGracePeriodSeconds"], text))
    for field in ("containers", "initContainers"):
        for i, container in enumerate(spec.get(field) or ()):
            found += containers.trimmed(container, (path / field).at(i))
    return found


def validate(obj: Object) -> list[FieldError]:
    spec, found = spec_of(obj), pod(obj)
    if "resourceVersion" in obj["metadata"]:
        return found
    if spec.get("ephemeralContainers"):
        found.append(forbidden("spec.ephemeralContainers", "cannot be set on create"))
    if spec.get("nodeName") and spec.get("schedulingGates"):
        found.append(forbidden("spec.nodeName", "cannot be set until all schedulingGates have been cleared"))
    return found + pod_annotations.match(annotations_of(obj), spec, Path("spec"))


def template(given: Object, path: Path, restart_policies: Sequence[str] = RESTART_POLICIES) -> list[FieldError]:
    """Validate a pod template."""
    metadata, spec = given.get("metadata") or {}, spec_of(given)
    found = check_labels(metadata.get("labels") or {}, path / "labels")
    annotations = metadata.get("annotations") or {}
    found += check_annotations(annotations, path / "annotations")
    found += pod_annotations.check(annotations, spec, path / "annotations")
    found += pod_spec(spec, path / "spec", restart_policies)
    found += pod_annotations.match(annotations, spec, path / "spec")
    if spec.get("ephemeralContainers"):
        found.append(forbidden(path / "spec" / "ephemeralContainers", "ephemeral containers not allowed in pod template"))
    return found
