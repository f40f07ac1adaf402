"""Whether this machine has the kernel and the programs for LVM."""

from collections.abc import Mapping
from typing import Any

from moorings_core.config.needs import missing_program
from moorings_core.kernel import device_mapper
from moorings_csi import requirements
from moorings_csi.errors import StorageError

from .parameters import THIN_POOL, THIN_TOOLS, TOOLS

THIN_POOL_WITHOUT_THIN = f"{THIN_POOL} is for thin volumes: add thin: true"


def check(parameters: Mapping[str, Any]) -> None:
    """Raise StorageError naming what an entry of `storage` lacks here. Volume groups are not looked for: they differ by node."""
    is_thin = str(parameters.get("thin")).lower() == "true"
    if parameters.get(THIN_POOL) and not is_thin:
        raise StorageError(THIN_POOL_WITHOUT_THIN)
    if not device_mapper.is_available():
        raise StorageError("this kernel has no device-mapper (CONFIG_BLK_DEV_DM), which LVM needs; the backend image works without it")
    if reason := missing_program(TOOLS):
        raise StorageError(reason)
    if is_thin and (reason := thin_problem()):
        raise StorageError(reason)
    requirements.check(parameters)


def thin_problem() -> str:
    """Return why thin pools can't be used, or "". Without thin_check, LVM creates one but does not activate it after a reboot."""
    return missing_program(THIN_TOOLS)
