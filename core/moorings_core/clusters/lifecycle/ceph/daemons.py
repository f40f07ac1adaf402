"""Scripts that make, start and remove daemons. A directory gets its name only when it is whole, so each script can be repeated.

Source: Ceph's "Manual Deployment" and "Adding/Removing Monitors".
"""

import shlex
from collections.abc import Collection

from moorings_core.base.addresses import url_host
from moorings_core.clusters.lifecycle import scripts
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.membership import CEPH_RECORD

from . import recipes
from .admin import COMMAND_SECONDS, LIMITED
from .host_files import ADMIN_KEYRING, DATA, DEVICES, KINDS
from .host_state import Daemon

CEPH = f"limited {COMMAND_SECONDS} ceph"
DRAFT = f"{DATA}/moorings-draft"
BEGIN = f"""\
{LIMITED}rm -rf {DRAFT}
install -d -o ceph -g ceph -m 750 {DATA} {" ".join(f"{DATA}/{kind}" for kind in KINDS)}
install -d -m 700 {DRAFT} {DRAFT}/data
"""
TARGETS = ("ceph.target", *(f"ceph-{kind}.target" for kind in KINDS))


def monitor_of(name: str) -> Daemon:
    """Return the monitor of the host with a name."""
    return Daemon("mon", name)


def helpers_of(name: str) -> list[Daemon]:
    """Return the manager and the metadata server that run beside a monitor. The name of an MDS must not begin with a digit."""
    return [Daemon("mgr", name), Daemon("mds", f"on-{name}")]


def guarded(uid: str, script: str) -> str:
    """Return a script that runs only if the host's Ceph is still that of a cluster."""
    return f"grep -qF -e {shlex.quote(uid)} {CEPH_RECORD} || {{ echo 'its Ceph does not belong to this cluster' >&2; exit 1; }}\n{script}"


def first_monitor_script(host: Host) -> str:
    """Return the script that founds a Ceph with one monitor. The others join it like any later one."""
    admin = recipes.keyring_entry("client.admin", recipes.CAPS["admin"])
    keyring = recipes.keyring_entry("mon.", recipes.CAPS["mon"]) + admin
    monitor = monitor_of(host.name)
    return f"""\
{BEGIN}test ! -e {monitor.directory} || {{ echo 'it has a monitor already' >&2; exit 1; }}
{scripts.write_file(ADMIN_KEYRING, admin.encode())}{scripts.write_file(f"{DRAFT}/keyring", keyring.encode())}\
{_format_monitor(monitor)} --mon-host {shlex.quote(url_host(host.addresses[0]))}
{finish_draft(monitor)}{start_script([monitor])}"""


def monitor_script(name: str) -> str:
    """Return the script for a monitor that joins the quorum. What the host has of an earlier one and its helpers is outdated."""
    monitor = monitor_of(name)
    return f"""\
{removal_script([monitor, *helpers_of(name)])}{BEGIN}\
{CEPH} auth get mon. -o {DRAFT}/keyring
{CEPH} mon getmap -o {DRAFT}/monmap
{_format_monitor(monitor)} --monmap {DRAFT}/monmap
{finish_draft(monitor)}{start_script([monitor])}"""


def helper_script(daemon: Daemon) -> str:
    """Return the script that makes and starts a manager or a metadata server."""
    caps = shlex.join(word for pair in recipes.CAPS[daemon.kind].items() for word in pair)
    keyring = f"{CEPH} auth get-or-create {daemon} {caps} -o {DRAFT}/data/keyring\n"
    return f"{removal_script([daemon])}{BEGIN}{keyring}{finish_draft(daemon)}{start_script([daemon])}"


def finish_draft(daemon: Daemon) -> str:
    """Return the lines that make the draft a daemon's directory."""
    return f"""\
chown -hR ceph:ceph {DRAFT}/data; sync -f {DRAFT}
mv -T {DRAFT}/data {daemon.directory}; rm -r {DRAFT}; sync -f {DATA}
"""


def start_script(daemons: Collection[Daemon]) -> str:
    """Return the script that starts daemons, now and at every boot."""
    units = shlex.join(daemon.unit for daemon in daemons)
    return f"systemctl enable --quiet {' '.join(TARGETS)} {units}\nsync -f /etc\nsystemctl start {units}\n" if units else ""


def stop_script(daemons: Collection[Daemon]) -> str:
    """Return the script that stops daemons, also for later boots."""
    units = shlex.join(daemon.unit for daemon in daemons)
    return f"systemctl disable --quiet {units}\nsystemctl stop {units}\n" if units else ""


def removal_script(daemons: Collection[Daemon]) -> str:
    """Return the script that stops daemons and deletes their directories. It leaves the disks of OSDs as they are."""
    lines = stop_script(daemons)
    for daemon in daemons:
        directory = shlex.quote(daemon.directory)
        lines += (
            f"rm -rf {DRAFT}; test ! -e {directory} || mv -T {directory} {DRAFT}; rm -rf {DRAFT} {DEVICES}/{shlex.quote(str(daemon))}\n"
        )
    return lines


def _format_monitor(monitor: Daemon) -> str:
    return f"ceph-mon --mkfs --id {monitor.name} --mon-data {DRAFT}/data --keyring {DRAFT}/keyring --log-file= "
