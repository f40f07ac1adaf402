"""PodTemplate (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/core.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path
from moorings_core.base.scheme.printer_column import NAME, Column, labels
from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.kubernetes.apis.core.pod.validation.pod import template as pod_template
from moorings_core.kubernetes.apis.core.pod.warnings.pod import of_template
from moorings_core.kubernetes.apis.core.workload import is_changed
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def set_defaults(obj: Object) -> None:
    template(obj.setdefault("template", {}))


def validate(obj: Object) -> list[FieldError]:
    return pod_template(obj.get("template") or {}, Path("template"))


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a PodTemplate."""
    return of_template(new.get("template"), "template") if is_changed(new, old) else []


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    warnings=warnings_on_write,
    columns=(
        NAME,
        Column("Containers", lambda o, _: ",".join(c["name"] for c in o["template"]["spec"].get("containers") or ())),
        Column("Images", lambda o, _: ",".join(c.get("image", "") for c in o["template"]["spec"].get("containers") or ())),
        Column("Pod Labels", lambda o, _: labels((o["template"].get("metadata") or {}).get("labels"))),
    ),
    has_generation=True,
    returns_deleted=True,
)
