"""ResourceSlice (resource.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/resource.
"""

from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.kubernetes.apis.resource.resourceslice.validation import validate_slice
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, spec_of


def set_defaults(obj: Object) -> None:
    """Set a ResourceSlice's defaults. Source: upstream's pkg/apis/resource/v1/defaults.go."""
    now = timestamps.now()
    for device in spec_of(obj).get("devices") or ():
        for taint in device.get("taints") or ():
            taint.setdefault("timeAdded", now)


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warning about a driver name with upper-case letters."""
    driver = new["spec"].get("driver", "")
    words = f'driver names should be lowercase; "{driver}" contains uppercase characters'
    return [] if driver == driver.lower() else [f"spec.driver: {words}"]


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate_slice,
    validate_update=validate_slice,
    warnings=warnings_on_write,
    columns=(
        NAME,
        field_column("Node", "spec.nodeName", ""),
        field_column("Driver", "spec.driver", ""),
        field_column("Pool", "spec.pool.name", ""),
        AGE,
    ),
    disabled_fields=(
        ("spec.partitionTypeAttribute",),
        ("spec.skipNodeOperations",),
        ("spec.devices.*.nodeAllocatableResources",),
        ("spec.devices.*.consumesCounters.*.compatibilityGroups",),
        (
            "spec.devices.*.attributes.*.bools",
            "spec.devices.*.attributes.*.ints",
            "spec.devices.*.attributes.*.strings",
            "spec.devices.*.attributes.*.versions",
        ),
    ),
    has_generation=True,
    returns_deleted=True,
    update_validation="alone",
)
