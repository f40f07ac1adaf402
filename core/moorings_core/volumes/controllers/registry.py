"""The controllers that the server adds to those of Kubernetes."""

from moorings_core.kubernetes.controllers.framework import Controller
from moorings_core.volumes.controllers.backups.controller import BackupTaskController
from moorings_core.volumes.controllers.backups.schedules import BackupScheduleController
from moorings_core.volumes.controllers.moves.controller import VolumeMoveController
from moorings_core.volumes.controllers.moves.former_volumes import FormerVolumeController


def move_and_backup_controllers() -> list[Controller]:
    """Return one of each."""
    return [VolumeMoveController(), FormerVolumeController(), BackupTaskController(), BackupScheduleController()]
