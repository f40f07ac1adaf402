"""ServiceAccount (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/core.
"""

from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.printer_column import AGE, NAME
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, annotations_of


def set_defaults(obj: Object) -> None:
    """Of the secrets of an account only the names count."""
    if obj.get("secrets"):
        obj["secrets"] = [{"name": s["name"]} if s.get("name") else {} for s in obj["secrets"]]


MOUNTABLE = "kubernetes.io/enforce-mountable-secrets"


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about an annotation that a ServiceAccount gets."""
    before, after = (annotations_of(side or {"metadata": {}}) for side in (old, new))
    if MOUNTABLE in before or MOUNTABLE not in after:
        return []
    words = "deprecated in v1.32+; prefer separate namespaces to isolate access to mounted secrets"
    return [f"{Path('metadata.annotations').at(MOUNTABLE)}: {words}"]


def prepare(account: Object, old: Object | None) -> None:
    """Keep only the names of a ServiceAccount's secrets."""
    for secret in account.get("secrets") or ():
        for field in [name for name in secret if name != "name"]:
            del secret[field]


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare=prepare,
    warnings=warnings_on_write,
    columns=(NAME, AGE),
    returns_deleted=True,
)
