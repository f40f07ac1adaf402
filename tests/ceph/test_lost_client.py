"""A client of CephFS that dies with a file open for writing."""

import asyncio
import json
import os
import signal
from contextlib import suppress

import pytest

from moorings_testing.waiting import until

from .loopback_ceph import write

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(600)]
EVICTION_SECONDS = 100
"""Ceph's `session_timeout` of 60 s, and time to recover the file"""


async def make_laggy(ceph):
    """Ceph calls an OSD laggy that was marked down while it ran, as in a partition."""
    ceph.admin("ceph", "osd", "down", "0")

    def has_returned():
        osd_map = json.loads(ceph.admin("ceph", "osd", "dump", "--format=json"))
        return osd_map["osds"][0]["up"] and osd_map["osd_xinfo"][0]["laggy_probability"] > 0

    await until(has_returned, "the OSD is back, and counts as laggy", timeout=60)


async def test_its_file_is_released_although_an_osd_has_been_laggy(ceph, nodes):
    await make_laggy(ceph)
    lost = await nodes("cephfs", "lost", client="userspace")
    other = await nodes("cephfs", "other", client="userspace")
    on_lost = await lost.volume("open file")
    on_other = await other.volume("open file")
    file = await on_lost.publish() / "file"
    await on_other.publish()
    write(file, "acknowledged")
    descriptor = os.open(file, os.O_WRONLY)
    os.kill(*lost.fuse_clients(), signal.SIGKILL)
    with suppress(OSError):
        os.close(descriptor)

    script = 'echo " and more" >> "$0" && cat "$0"'
    shell = await asyncio.create_subprocess_exec("sh", "-c", script, on_other.target / "file", stdout=asyncio.subprocess.PIPE)
    output, _ = await asyncio.wait_for(shell.communicate(), EVICTION_SECONDS)
    assert output == b"acknowledged and more\n"
    await on_other.unpublish()
    await on_other.delete()
