"""Warnings about pods and pod templates.

Source: upstream's pkg/api/pod/warnings.go and pkg/registry/core/pod/strategy.go.
"""

from moorings_core.base.component_helpers.security_profiles import each as each_container
from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.warnings.addresses import address
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.pod.warnings import containers
from moorings_core.kubernetes.apis.core.pod.warnings.spec import of_spec
from moorings_core.ports.objects import Object, annotations_of, spec_of, status_of

STATUS = Path("status")


def of_pod(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a new pod. Updates of pods are made by programs, which get no warnings."""
    if old is not None:
        return []
    spec, annotations = new["spec"], annotations_of(new)
    return of_name(new, "the Pod's hostname") + of_spec(spec, annotations, "spec", "metadata.annotations", template=False)


def of_given_pod(given: Object) -> list[str]:
    """Return the warnings about a new pod's annotations, before the server copies them to the fields that replace them."""
    annotations, spec = given["metadata"].get("annotations"), given["spec"]
    if not annotations or (spec.get("os") or {}).get("name") == "windows":
        return []
    profile = (spec.get("securityContext") or {}).get("appArmorProfile")
    each = (containers.app_armor(container, annotations, "metadata.annotations", profile) for container, _ in each_container(spec))
    return [text for found in each for text in found]


def of_template(template: Object | None, path: str) -> list[str]:
    """Return the warnings about a template of pods that is at `path`, e.g. "spec.template"."""
    if not template:
        return []
    annotations = (template.get("metadata") or {}).get("annotations") or {}
    return of_spec(spec_of(template), annotations, f"{path}.spec", f"{path}.metadata.annotations", template=True)


def of_name(obj: Object, used: str) -> list[str]:
    """Return the warning about a name that is not a DNS label. used: what the name is used for."""
    complaints = names.complaints(names.label, obj["metadata"].get("name", ""))
    said = f"this is used in {used}, which can result in surprising behavior; a DNS label is recommended"
    return [f"metadata.name: {said}: [{' '.join(complaints)}]"] if complaints else []


def pod(new: Object) -> list[str]:
    """Return the warnings about a pod's status."""
    status = status_of(new)
    lists = ((STATUS / field, status.get(field) or ()) for field in ("podIPs", "hostIPs"))
    return [text for path, given in lists for i, each in enumerate(given) for text in address(path.at(i) / "ip", each.get("ip") or "")]
