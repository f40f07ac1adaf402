"""CSINode (storage.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/apis/storage/validation.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, repeats, required
from moorings_core.base.scheme.printer_column import AGE, NAME
from moorings_core.base.scheme.validation.formats import driver_name, qualified
from moorings_core.kubernetes.apis.common_columns import count_column
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")
IMMUTABLE = "field is immutable"
MAX_NODE_ID_LENGTH = 256


def validate(obj: Object) -> list[FieldError]:
    found: list[FieldError] = []
    seen: set[str] = set()
    for i, driver in enumerate(spec_of(obj).get("drivers") or ()):
        path, name, node = (SPEC / "drivers").at(i), driver.get("name", ""), driver.get("nodeID", "")
        found += driver_name(name, path / "name")
        if not node:
            found.append(required(path / "nodeID"))
        if len(node) > MAX_NODE_ID_LENGTH:
            found.append(invalid(path / "nodeID", node, f"must be {MAX_NODE_ID_LENGTH} characters or less"))
        count = (driver.get("allocatable") or {}).get("count")
        if count is not None and count < 0:
            found.append(invalid(path / "allocatable" / "count", count, "must be greater than or equal to 0"))
        if name in seen:
            found.append(duplicate(path / "name", name))
        seen.add(name)
        found += _keys(driver.get("topologyKeys") or (), path)
    return found


def _keys(keys: Sequence[str], path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    again = repeats(keys)
    for i, key in enumerate(keys):
        found += [] if key else [required(path)]
        found += [duplicate(path, key)] if i in again else []
        found += qualified(key, path)
    return found


def validate_update(new: Object, old: Object) -> list[FieldError]:
    """A driver that is known on a node may change how many volumes it holds, nothing else."""
    before = {d.get("name"): _fixed(d) for d in spec_of(old).get("drivers") or ()}
    after = [_fixed(d) for d in spec_of(new).get("drivers") or ()]
    return [invalid(SPEC / "drivers", d, IMMUTABLE) for d in after if d.get("name") in before and before[d.get("name")] != d]


def _fixed(driver: Object) -> Object:
    return {k: v for k, v in driver.items() if k != "allocatable"}


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_update,
    columns=(NAME, count_column("Drivers", "spec.drivers", kind="integer"), AGE),
    dropped_fields=("status.storageHealth",),
    returns_deleted=True,
    allows_unconditional_update=False,
    kept_on_status_update=ALL_METADATA,
)
