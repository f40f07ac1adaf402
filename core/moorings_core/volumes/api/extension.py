"""Registers the kinds, guards and metrics of moves and backups with the API server."""

from moorings_core.base.component_helpers.volume_marks import GROUP, TASK_PLURALS
from moorings_core.kubernetes.api.admission.extensions import ApiExtension
from moorings_core.volumes.api import (
    persistent_volume_claim_switch,
    volume_backup_checks,
    volume_backup_crds,
    volume_move_crd,
    volume_move_ownership,
    volume_passphrases,
)
from moorings_core.volumes.api.backup_metrics import VolumeBackupCollector
from moorings_core.volumes.api.volume_backup_guard import GUARDED, VolumeBackupGuard, secrets_of_movers

from . import node_restriction

EXTENSION = ApiExtension(
    definitions=(volume_move_crd.objects, volume_backup_crds.objects),
    guards=dict.fromkeys(GUARDED, VolumeBackupGuard),
    mutating=volume_passphrases.MUTATE,
    validating=(
        *persistent_volume_claim_switch.VALIDATE,
        *volume_move_ownership.VALIDATE,
        *volume_backup_checks.VALIDATE,
        *volume_passphrases.VALIDATE,
    ),
    node_checks={
        (GROUP, "volumemoves"): node_restriction.move,
        **{(GROUP, plural): node_restriction.backup_task for plural in TASK_PLURALS.values()},
    },
    node_secrets=secrets_of_movers,
    may_exceed_quota=volume_backup_checks.is_mover_of_cluster,
    collectors=(VolumeBackupCollector,),
)
