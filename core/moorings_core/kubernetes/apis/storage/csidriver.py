"""CSIDriver (storage.k8s.io/v1): how it is defaulted, validated and shown.

Sources: upstream's pkg/apis/storage/validation; upstream's pkg/api/persistentvolume, persistentvolumeclaim, storage and node, and the
strategies of these kinds.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, not_supported
from moorings_core.base.scheme.printer_column import AGE, NAME, NONE, UNSET, Column, field_column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")
IMMUTABLE = "field is immutable"


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("attachRequired", True)
    spec.setdefault("podInfoOnMount", False)
    spec.setdefault("storageCapacity", False)
    spec.setdefault("fsGroupPolicy", "ReadWriteOnceWithFSType")
    spec["volumeLifecycleModes"] = spec.get("volumeLifecycleModes") or ["Persistent"]
    spec.setdefault("requiresRepublish", False)
    spec.setdefault("seLinuxMount", False)
    spec.setdefault("preventPodSchedulingIfMissing", False)


FS_GROUPS = ("File", "None", "ReadWriteOnceWithFSType")
MODES = ("Persistent", "Ephemeral")
TOKEN_SECONDS = (600, 1 << 32)
MIN_PERIOD_SECONDS = 10


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    tokens, in_secrets, period = (
        spec.get(f) for f in ("tokenRequests", "serviceAccountTokenInSecrets", "nodeAllocatableUpdatePeriodSeconds")
    )
    policy = spec.get("fsGroupPolicy")
    found = [] if policy in (None, *FS_GROUPS) else [not_supported(SPEC / "fsGroupPolicy", policy, FS_GROUPS)]
    found += _tokens(tokens or (), SPEC / "tokenRequests")
    modes = spec.get("volumeLifecycleModes") or ()
    found += [not_supported(SPEC / "volumeLifecycleModes", mode, MODES) for mode in modes if mode not in MODES]
    if period is not None and period < MIN_PERIOD_SECONDS:
        text = f"must be greater than or equal to {MIN_PERIOD_SECONDS} seconds"
        found.append(invalid(SPEC / "nodeAllocatableUpdatePeriodSeconds", period, text))
    if in_secrets is not None and not tokens:
        text = "serviceAccountTokenInSecrets is set but no tokenRequests are specified"
        found.append(invalid(SPEC / "serviceAccountTokenInSecrets", in_secrets, text))
    return found


def _tokens(tokens: Sequence[Object], path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    seen: set[str] = set()
    for i, token in enumerate(tokens):
        audience, seconds, where = token.get("audience", ""), token.get("expirationSeconds"), path.at(i)
        if audience in seen:
            found.append(duplicate(where / "audience", audience))
            continue
        seen.add(audience)
        if seconds is not None and seconds < TOKEN_SECONDS[0]:
            found.append(invalid(where / "expirationSeconds", seconds, "may not specify a duration less than 10 minutes"))
        if seconds is not None and seconds > TOKEN_SECONDS[1]:
            found.append(invalid(where / "expirationSeconds", seconds, "may not specify a duration larger than 2^32 seconds"))
    return found


def validate_update(new: Object, old: Object) -> list[FieldError]:
    fields = (("attachRequired", "attachedRequired"), ("volumeLifecycleModes", "volumeLifecycleModes"))
    return [
        invalid(SPEC / shown, new["spec"].get(field), IMMUTABLE)
        for field, shown in fields
        if new["spec"].get(field) != old["spec"].get(field)
    ]


_TOKENS = (
    "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging of tokens in "
    "volume attributes"
)


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a CSIDriver that gets tokens."""
    spec, before = new["spec"], old["spec"] if old is not None else {}
    wanted = spec.get("tokenRequests")
    return [_TOKENS] if wanted and wanted != before.get("tokenRequests") and spec.get("serviceAccountTokenInSecrets") is None else []


def _flag(name: str, path: str) -> Column:
    return field_column(name, path, False, type="boolean")


def makes_generation(new: Object, old: Object) -> bool:
    return bool(new.get("spec") != old.get("spec"))


STRATEGY = Strategy(
    set_defaults=set_defaults,
    makes_generation=makes_generation,
    validate=validate,
    validate_update=validate_update,
    warnings=warnings_on_write,
    columns=(
        NAME,
        _flag("AttachRequired", "spec.attachRequired"),
        _flag("PodInfoOnMount", "spec.podInfoOnMount"),
        _flag("StorageCapacity", "spec.storageCapacity"),
        Column("TokenRequests", lambda o, _: ",".join(t.get("audience", "") for t in o["spec"].get("tokenRequests") or ()) or UNSET),
        _flag("RequiresRepublish", "spec.requiresRepublish"),
        Column("Modes", lambda o, _: ",".join(o["spec"].get("volumeLifecycleModes") or ()) or NONE),
        AGE,
    ),
    returns_deleted=True,
    allows_unconditional_update=False,
)
