"""AppArmor and seccomp annotations of pods, which are older than the fields for the same.

Source: upstream's applyAppArmorVersionSkew (KEP-24) and validateSeccompAnnotationsAndFields.
"""

from collections.abc import Iterator

from moorings_core.ports.objects import Object

# How the annotations begin; the container's name follows
SECCOMP = "container.seccomp.security.alpha.kubernetes.io/"
APP_ARMOR = "container.apparmor.security.beta.kubernetes.io/"

SECCOMP_POD = "seccomp.security.alpha.kubernetes.io/pod"
LISTS = ("initContainers", "containers", "ephemeralContainers")


def each(spec: Object, path: str = "spec") -> Iterator[tuple[Object, str]]:
    """Yield all containers with their paths."""
    for field in LISTS:
        for i, container in enumerate(spec.get(field) or ()):
            yield container, f"{path}.{field}[{i}]"


def app_armor(annotation: str) -> Object | None:
    """Return the profile that an annotation names, None where it names none."""
    kind, _, name = annotation.partition("/")
    if kind == "localhost" and name.strip() == name != "":
        return {"type": "Localhost", "localhostProfile": name}
    return {"unconfined": {"type": "Unconfined"}, "runtime/default": {"type": "RuntimeDefault"}}.get(annotation)


def fill_app_armor(pod: Object) -> None:
    """Give the containers of a new pod the profiles that its annotations name, unless they or the pod have the same by a field."""
    annotations, spec = pod["metadata"].get("annotations"), pod["spec"]
    if not annotations or (spec.get("os") or {}).get("name") == "windows":
        return
    whole = (spec.get("securityContext") or {}).get("appArmorProfile")
    for field in LISTS:
        if spec.get(field):
            spec[field] = [_with_profile(container, annotations, whole) for container in spec[field]]


def _with_profile(container: Object, annotations: Object, whole: Object | None) -> Object:
    context, annotation = container.get("securityContext") or {}, annotations.get(APP_ARMOR + container.get("name", ""))
    profile = app_armor(annotation) if annotation is not None and context.get("appArmorProfile") is None else None
    return container if profile in (None, whole) else {**container, "securityContext": {**context, "appArmorProfile": profile}}
