"""StatefulSet (apps/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/apps.
"""

from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.printer_column import AGE, NAME, Column
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.apps.statefulset.validation import validate, validate_update
from moorings_core.kubernetes.apis.common_columns import container_columns, pod_spec_of, ready_replicas
from moorings_core.kubernetes.apis.core.persistentvolumeclaim.strategy import claim_spec
from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.kubernetes.apis.core.pod.warnings.pod import of_template
from moorings_core.kubernetes.apis.core.replica_counts import Counts, validate_counts
from moorings_core.kubernetes.apis.core.workload import is_changed
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object

HISTORY = "spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0 is recommended"


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("replicas", 1)
    spec.setdefault("revisionHistoryLimit", 10)
    spec.setdefault("podManagementPolicy", "OrderedReady")
    spec.setdefault("serviceName", "")
    update = spec.setdefault("updateStrategy", {})
    if not update.get("type"):
        update["type"] = "RollingUpdate"
        update.setdefault("rollingUpdate", {})
    if update["type"] == "RollingUpdate" and (rolling := update.get("rollingUpdate")) is not None:
        rolling.setdefault("partition", 0)
        rolling.setdefault("maxUnavailable", 1)
    policy = spec.setdefault("persistentVolumeClaimRetentionPolicy", {})
    policy.setdefault("whenDeleted", "Retain")
    policy.setdefault("whenScaled", "Retain")
    for claim in spec.get("volumeClaimTemplates") or ():
        claim.setdefault("spec", {}).setdefault("volumeMode", "Filesystem")
        claim.setdefault("status", {}).setdefault("phase", "Pending")
        claim.setdefault("apiVersion", "v1")
        claim.setdefault("kind", "PersistentVolumeClaim")
    template(spec.setdefault("template", {}))


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a StatefulSet; those of its claims have another path where it is changed."""
    spec, below = new["spec"], "" if old is None else ".Spec"
    found = of_template(spec.get("template"), "spec.template") if is_changed(new, old) else []
    for i, claim in enumerate(spec.get("volumeClaimTemplates") or ()):
        found += claim_spec(claim["spec"], Path(f"spec.volumeClaimTemplates[{i}]{below}"))
    return [*found, HISTORY] if (spec.get("revisionHistoryLimit") or 0) < 0 else found


STRATEGY = Strategy(
    set_defaults=set_defaults,
    initial_status=lambda _: {"replicas": 0, "availableReplicas": 0},
    validate_name=names.label,
    validate=validate,
    validate_update=validate_update,
    validate_status_update=validate_counts(
        Counts(
            (
                "replicas",
                "readyReplicas",
                "currentReplicas",
                "updatedReplicas",
                "availableReplicas",
                "observedGeneration",
                "collisionCount",
            ),
            ("readyReplicas", "currentReplicas", "updatedReplicas", "availableReplicas"),
            "status.readyReplicas",
            collides=True,
        )
    ),
    warnings=warnings_on_write,
    columns=(NAME, Column("Ready", ready_replicas), AGE, *container_columns(pod_spec_of)),
    has_generation=True,
    create_only_errors="spec.volumeClaimTemplates[",
)
