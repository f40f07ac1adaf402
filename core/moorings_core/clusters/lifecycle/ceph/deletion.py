"""Ends Ceph on a host, for `moorings cluster delete` and for a file that has no `cephDisks` any more."""

from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.membership import RECORD
from moorings_core.clusters.lifecycle.ssh import LOCK

from . import daemons, host_files, osds
from .host_state import read_host_state


async def remove(host: Host, *, delete_data: bool) -> None:
    """Stop its daemons. delete_data: also erase its disks and delete its files. Otherwise a restore can start them. Raises ScriptFailed."""
    assert host.facts.ceph_owner
    state = await read_host_state(host)
    # The monitors go last: an OSD tells them that it stops, and waits for their answer.
    ordered = sorted(state.daemons, key=lambda daemon: daemon.kind == "mon")
    script = "".join(daemons.stop_script([daemon]) for daemon in ordered)
    if delete_data:
        script += osds.erasing_script(state.osds) + daemons.removal_script(ordered)
    if delete_data or not ordered:
        script += host_files.removal_script(keeps_client=False)
    await host.connection.change(daemons.guarded(host.facts.ceph_owner.uid, f"{script}test -e {RECORD} || rm -f {LOCK}\n"))
