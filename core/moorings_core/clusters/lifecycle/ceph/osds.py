"""Scripts that give a disk to Ceph and take it back. An OSD has the whole device, without LVM.

Source: Ceph's "Manual Deployment" (adding OSDs, long form), ceph-bluestore-tool(8), and `osd_mkfs_bluestore` of ceph-volume.
"""

import json
import shlex
import uuid
from collections.abc import Collection

from moorings_core.clusters.lifecycle import scripts

from . import daemons, recipes
from .daemons import BEGIN, CEPH, DRAFT
from .disk_functions import FUNCTIONS
from .host_files import DATA, DEVICES, LISTED_PATH
from .host_state import UNFINISHED, Daemon, Disk, LocalOsd

NUMBERED = Daemon("osd", "$id")
"""For the lines that follow the shell's assignment of `id`"""


def creation_script(disk: Disk, memory_target: int) -> str:
    """Return the script that makes an OSD on a disk if that is still empty, and prints its number."""
    osd_uuid = str(uuid.uuid4())
    key = recipes.new_key()
    path = shlex.quote(disk.path)
    directory = NUMBERED.directory
    return f"""\
{FUNCTIONS}{BEGIN}\
reason=$(obstacle {path})
test -z "$reason" || {{ echo {path} "$reason" >&2; exit 1; }}
{scripts.write_file(f"{DRAFT}/secret", json.dumps({"cephx_secret": key}).encode())}\
id=$({CEPH} osd new {osd_uuid} -i {DRAFT}/secret)
{CEPH} config set osd.$id osd_memory_target {memory_target}
echo {osd_uuid} > {DRAFT}/data/fsid
touch {DRAFT}/data/{UNFINISHED}
{_complete_draft(disk)}\
mkdir -p {DEVICES}
rm -f {DEVICES}/osd.$id
mknod -m 600 {DEVICES}/osd.$id b $(stat -Lc '0x%t 0x%T' {path})
ceph-osd --mkfs --id $id --osd-uuid {osd_uuid} --osd-objectstore bluestore --no-mon-config --log-file= >&2
chown -hR ceph:ceph {directory}; sync -f {directory}
rm {directory}/{UNFINISHED}; sync -f {directory}
echo $id
"""


def adoption_script(disk: Disk, number: str) -> str:
    """Return the script that restores an OSD's directory from the label of its disk."""
    return f"""\
{daemons.removal_script([Daemon("osd", number)])}{BEGIN}\
id={number}
ceph-bluestore-tool prime-osd-dir --dev {shlex.quote(disk.path)} --path {DRAFT}/data --no-mon-config --log-file /dev/null >&2
test "$(cat {DRAFT}/data/fsid)" = {disk.osd_uuid}
{_complete_draft(disk)}"""


def renaming_script(osd: LocalOsd, path: str) -> str:
    """Return the script that records another path of the file for an OSD's disk."""
    return scripts.write_file(f"{osd.daemon.directory}/{LISTED_PATH}", f"{path}\n".encode(), 0o644)


def erasing_script(osds: Collection[LocalOsd]) -> str:
    """Return the script that stops OSDs and makes their disks empty. It writes only to a disk that has the OSD's own label."""
    stops = daemons.stop_script([osd.daemon for osd in osds])
    labels = "".join(f"erase_label {shlex.join([osd.uuid, osd.path])}\n" for osd in osds)
    return f"{FUNCTIONS}{stops}{labels}{daemons.removal_script([osd.daemon for osd in osds])}"


def _complete_draft(disk: Disk) -> str:
    return f"""\
{CEPH} auth get osd.$id -o {DRAFT}/data/keyring
echo {shlex.quote(disk.path)} > {DRAFT}/data/{LISTED_PATH}
ln -sfn {DEVICES}/osd.$id {DRAFT}/data/block
test ! -e {DATA}/osd/ceph-$id || {{ echo "{DATA}/osd/ceph-$id belongs to another OSD: move it away" >&2; exit 1; }}
{daemons.finish_draft(NUMBERED)}"""
