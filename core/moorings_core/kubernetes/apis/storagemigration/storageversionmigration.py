"""StorageVersionMigration (storagemigration.k8s.io/v1): how it is defaulted, validated and shown."""

from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy

STRATEGY = Strategy(
    allows_unconditional_update=False,
    kept_on_status_update=ALL_METADATA,
)
