"""Runs the release's script that makes an OSD, in a scratch directory and with stand-ins for Ceph's programs and the disks."""

import subprocess

from moorings_core.clusters.lifecycle.ceph import admin, disk_functions, host_files, host_state, osds

from .common import SCRATCH, copy

DATA = SCRATCH / "ceph"
STAND_INS = """\
set -eu
obstacle() { :; }
limited() { case "$*" in *" osd new "*) echo $number ;; esac; }
install() { for word; do case $word in /*) mkdir -p "$word" ;; esac; done; }
chown() { :; }
mknod() { :; }
stat() { :; }
sync() { :; }
"""


def create(number: int, disk: str, *, is_formatted: bool) -> None:
    """Write an OSD's directory. Unless it is formatted, the script ends where it would write to the disk."""
    script = osds.creation_script(host_state.Disk(disk), 1 << 30)
    replacements = {disk_functions.FUNCTIONS: "", admin.LIMITED: "", host_files.DATA: DATA, host_files.DEVICES: SCRATCH / "devices"}
    for old, new in (replacements | {"ceph-osd --mkfs": "true" if is_formatted else "exit 0;"}).items():
        if old not in script:
            raise LookupError(f"the release's script lacks {old!r}")
        script = script.replace(old, str(new))
    subprocess.run(["sh"], input=f"number={number}\n{STAND_INS}{script}", stdout=subprocess.DEVNULL, text=True, timeout=60, check=True)


create(0, "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4", is_formatted=True)
create(1, "/dev/sdc", is_formatted=False)
copy(DATA, "osd-directories", "osd/*/fsid", "osd/*/moorings-*")
