"""Keeps the host from activating LVM or RAID that a pod has made inside an encrypted raw volume, which could then not be closed.

LVM skips logical volumes, but takes a LUKS mapping for a disk of the host. Source: udev(7); lvm2's 69-lvm.rules.
"""

from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.log import get_logger
from moorings_core.kernel.device_mapper import LUKS_PREFIX

log = get_logger(__name__)
FILE = Path("/run/udev/rules.d/61-moorings-luks.rules")
"""After the rules that probe a device (60), and before those of mdadm (63) and LVM (69)"""
RULE = f'ENV{{DM_NAME}}=="{LUKS_PREFIX}*", ENV{{ID_FS_TYPE}}=="LVM2_member|*_raid_member", ENV{{ID_FS_TYPE}}=""\n'
CONTROL = Path("/run/udev/control")
RELOAD_SECONDS = 30


def install() -> None:
    """Add the rule until the next boot, if udev runs. Blocks."""
    try:
        if not CONTROL.exists() or (FILE.exists() and FILE.read_text() == RULE):
            return
        FILE.parent.mkdir(exist_ok=True)
        FILE.write_text(RULE)
        if udevadm := programs.find("udevadm"):  # without it, udev notices the file within seconds
            programs.run([udevadm, "control", "--reload"], timeout=RELOAD_SECONDS)
    except OSError as error:
        log.warning("the host may activate LVM or RAID inside encrypted raw volumes", rule=str(FILE), error=str(error))
