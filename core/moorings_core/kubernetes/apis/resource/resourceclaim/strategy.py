"""ResourceClaim (resource.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/resource.
"""

import datetime

from moorings_core.base.scheme.printer_column import AGE, NAME, Column
from moorings_core.kubernetes.apis.resource.resourceclaim.defaults import set_defaults
from moorings_core.kubernetes.apis.resource.resourceclaim.status_validation import validate_status_update
from moorings_core.kubernetes.apis.resource.resourceclaim.validation import validate, validate_update
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, status_of


def _claim_state(claim: Object, _: datetime.datetime) -> str:
    status, gone = status_of(claim), "deletionTimestamp" in claim["metadata"]
    words = ["deleted"] if gone else []
    if not status.get("allocation"):
        return ",".join(words or ["pending"])
    return ",".join([*words, "allocated", *(["reserved"] if status.get("reservedFor") else [])])


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_update,
    validate_status_update=validate_status_update,
    columns=(NAME, Column("State", _claim_state), AGE),
    disabled_fields=(
        ("spec.devices.requests.*.exactly.derivedAttributes", "spec.devices.requests.*.firstAvailable.*.derivedAttributes"),
        ("status.allocation.devices.results.*.skipNodeOperations",),
    ),
    returns_deleted=True,
    kept_on_status_update=ALL_METADATA,
    update_validation="alone",
)
