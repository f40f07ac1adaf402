"""Ceph's configuration on a host, and the drop-ins for the distribution's units. Nothing in them needs moorings or its API.

Source: Ceph's "Network Configuration Reference" and "CRUSH Maps" (crush location); the units in its systemd/ directory.
"""

import hashlib
from collections.abc import Mapping, Sequence

from moorings_core.base.addresses import url_host
from moorings_core.clusters.lifecycle import scripts
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.membership import CEPH_RECORD, Membership
from moorings_core.config import installation, own_ceph

from .disk_functions import FUNCTIONS

CONFIGURATION = "/etc/ceph/ceph.conf"
ADMIN_KEYRING = "/etc/ceph/ceph.client.admin.keyring"
ACTIVATION = "/etc/ceph/moorings-activate.sh"
DATA = "/var/lib/ceph"
DEVICES = "/dev/moorings-ceph"
"""A node for each OSD, which belongs to the user ceph. udev would give the disk's own node back to root whenever Ceph closes it"""
LISTED_PATH = "moorings-disk"
"""In an OSD's directory: how the cluster file names its disk"""
KINDS = ("mon", "mgr", "mds", "osd")
DROP_INS = {kind: f"{installation.UNITS}/ceph-{kind}@.service.d/moorings.conf" for kind in KINDS}
OF_DAEMONS = (ACTIVATION, *DROP_INS.values())
DROP_IN = """\
# Written by `moorings cluster create`. The package's unit gives up after three starts in half an hour, as after a few power cuts.
[Unit]
StartLimitIntervalSec=0

[Service]
Restart=always
RestartSec=5
OOMScoreAdjust=-900
"""
ACTIVATION_SCRIPT = f"""\
# Written by `moorings cluster create`. Finds the disk of the OSD $1 by its label, because the names of devices change.
set -eu
{FUNCTIONS}
directory={DATA}/osd/ceph-$1
uuid=$(cat "$directory/fsid")
device=$(find_disk "$uuid" "$(cat "$directory/{LISTED_PATH}")") || {{ echo "no disk has the label of osd.$1 ($uuid)" >&2; exit 1; }}
mkdir -p {DEVICES}
rm -f "{DEVICES}/osd.$1"
mknod -m 600 "{DEVICES}/osd.$1" b $(stat -c '0x%t 0x%T' "$device")
chown ceph:ceph "{DEVICES}/osd.$1"
"""


def files_of(host: Host, owner: Membership, monitors: Sequence[str]) -> dict[str, str]:
    """Return the content of a host's files by path. The record comes first: it says that the others are ours."""
    files = {CEPH_RECORD: owner.dumps(), CONFIGURATION: _configuration(host, owner, monitors)}
    if host.target.ceph_disks:
        files[ACTIVATION] = ACTIVATION_SCRIPT
        files |= dict.fromkeys(DROP_INS.values(), DROP_IN)
        files[DROP_INS["osd"]] += f"ExecStartPre=+/bin/sh {ACTIVATION} %i\n"
    return files


def outdated(files: Mapping[str, str], checksums: Mapping[str, str]) -> dict[str, str]:
    """Return the files that a host with these SHA-256 checksums lacks."""
    return {path: text for path, text in files.items() if checksums.get(path) != hashlib.sha256(text.encode()).hexdigest()}


def writing_script(files: Mapping[str, str]) -> str:
    """Return the script that writes files."""
    return "".join(scripts.write_file(path, text.encode(), 0o644) for path, text in files.items()) + "systemctl daemon-reload\n"


def removal_script(*, keeps_client: bool) -> str:
    """Return the script for a host without daemons. keeps_client: it is a server, which goes on watching Ceph's health."""
    directories = " ".join(path.rpartition("/")[0] for path in DROP_INS.values())
    client = "" if keeps_client else f"rm -f {own_ceph.HEALTH_KEYRING} {CONFIGURATION} {CEPH_RECORD}\n"
    return f"""\
rm -f {ADMIN_KEYRING} {" ".join(OF_DAEMONS)}
rmdir {directories} {DEVICES} 2>/dev/null || true
systemctl daemon-reload
{client}"""


def _configuration(host: Host, owner: Membership, monitors: Sequence[str]) -> str:
    """It has only what the monitors can't store, because a setting here would override `ceph config set`.

    The manager's default modules include a REST server that nothing here uses.
    """
    address = host.addresses[0]
    families = "ms bind ipv4 = false\nms bind ipv6 = true\n" if ":" in address else ""
    daemons = "".join(f"[{kind}]\npublic addr = {url_host(address)}\n" for kind in KINDS)
    return f"""\
# Written by `moorings cluster create`, and replaced by `moorings apply`. For settings of your own: ceph config set
[global]
fsid = {owner.uid}
mon host = {",".join(map(url_host, monitors))}
mgr initial modules = iostat
{families}{daemons}crush location = root=default host={host.name}
"""
