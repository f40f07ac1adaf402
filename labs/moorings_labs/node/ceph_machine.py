"""Gives the bare hosts of a lab like metal what `cephDisks` needs: empty disks, and Ceph as its packages would install it.

A closed lab can't reach apt. Source: the postinst scripts and tmpfiles.d of Debian's ceph-common and ceph-base.
"""

import os
import shlex
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel import loop_devices
from moorings_core.ports.errors import MooringsError
from moorings_labs.host.volume_loops import CLOUD_DISKS
from moorings_labs.layout import Layout

from . import seed
from .root_plan import Bind, bind

DISK_BYTES = 10 << 30
PROGRAMS = (
    "ceph",
    "ceph-bluestore-tool",
    "ceph-fuse",
    "ceph-mds",
    "ceph-mgr",
    "ceph-mon",
    "ceph-osd",
    "monmaptool",
    "rados",
    "rbd",
    "qemu-storage-daemon",
)
UNPACKING_SCRIPT = "unpacked-ceph.sh"
CLONE = "/run/lab/clone"
"""Where a host has the unpacked packages of a clone. The daemons run as the user ceph, which may not be able to read the clone itself"""
UNITS = "lib/systemd/system"
SET_UP = """\
id ceph >/dev/null 2>&1 || useradd --system -U -M -d /var/lib/ceph -s /usr/sbin/nologin ceph
install -d -o ceph -g ceph -m 770 /run/ceph /var/log/ceph
mkdir -p /etc/ceph /dev/disk/by-id
# A path of the file must never lead to a disk of the real machine.
test "$(findmnt -no FSTYPE /dev | tail -n 1)" = overlay
find /dev -xdev -type b ! -name 'loop*' -delete
"""


class NoCephPackages(MooringsError):
    """This machine lacks programs of Ceph."""


def require_packages() -> None:
    """Raise NoCephPackages unless hosts can get Ceph."""
    if missing := [name for name in PROGRAMS if not programs.find(name)]:
        packages = "ceph-mon ceph-mgr ceph-osd ceph-mds ceph-fuse qemu-system-common qemu-block-extra"
        advice = f"In a clone `scripts/setup.sh ceph` unpacks them without starting a service; otherwise install {packages}"
        raise NoCephPackages(f"hosts with cephDisks need {', '.join(missing)}. {advice}")


def disk_file(layout: Layout, name: str, index: int) -> Path:
    """Return the sparse file of a host's disk."""
    return layout.node_root(name) / CLOUD_DISKS / f"ceph-{index}"


def prepare(layout: Layout, name: str, disks: Sequence[str]) -> list[Bind]:
    """Attach a host's disks, add Ceph to its seed, and return the mounts that it needs. Raises OSError."""
    script = SET_UP + "".join(_disk_lines(disk_file(layout, name, index), path) for index, path in enumerate(disks))
    wrapper = Path(programs.find("ceph-osd") or "").resolve()
    is_unpacked = wrapper.name == UNPACKING_SCRIPT
    tree = wrapper.parents[1] / "build/ceph" if is_unpacked else Path("/")
    for unit in (*tree.glob(f"{UNITS}/ceph-???@.service"), *tree.glob(f"{UNITS}/ceph*.target")):
        seed.add_unit(layout, name, unit.name, unit.read_text())
    if is_unpacked:
        script += "".join(f"ln -sfn {CLONE}/scripts/{UNPACKING_SCRIPT} /usr/bin/{program}\n" for program in PROGRAMS)
        script += "".join(f"ln -sfn {CLONE}/build/ceph/{path} /{path}\n" for path in ("usr/lib/ceph", "usr/share/ceph"))
    seed.set_boot_script(layout, name, script)
    if not is_unpacked:
        return []
    return [bind(tree, f"{CLONE}/build/ceph", read_only=True), bind(wrapper, f"{CLONE}/scripts/{UNPACKING_SCRIPT}", read_only=True)]


def _disk_lines(file: Path, path: str) -> str:
    if not file.exists():
        file.parent.mkdir(exist_ok=True)
        draft = file.with_suffix(".new")
        draft.touch(mode=0o600)
        os.truncate(draft, DISK_BYTES)
        draft.rename(file)
    device = loop_devices.attach(file).path
    links = (path, f"/dev/disk/by-id/lab-{file.name}")
    return "".join(f"mkdir -p {shlex.quote(os.path.dirname(link))}; ln -sfn {device} {shlex.quote(link)}\n" for link in links)
