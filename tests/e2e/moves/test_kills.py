"""Programs are killed and nodes lose power in each phase of a move to another node: it completes, and no acknowledged write is lost.

By default every seventh combination runs, starting at one that depends on the commit; `make test-all AREA=crashes` runs all.
"""

import asyncio
import itertools
import os
import signal
from contextlib import suppress

import pytest

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import VOLUME_MOVES
from moorings_labs.disks import power
from moorings_labs.disks.disk import Disk
from moorings_labs.host import leak_check
from tests.e2e.lab import places
from tests.e2e.lab.test_faults_server import server_process, wait_server
from tests.gates.rotation import every_nth, offset

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
VICTIMS = ("copiers", "source agent", "target agent", "server", "source node", "target node", "server node")
NODES = {"source": "node-1", "target": "node-2", "server": "server"}
PHASES = ("Provisioning", "Copying", "Holding", "Switching", "Resuming")
KILLS = every_nth(list(itertools.product(VICTIMS, PHASES)), int(os.environ.get("MOORINGS_EVERY_CRASH", "7")), offset())


async def reached(db, phase, then):
    """Start a move, and do something as soon as it is seen in a phase: in Copying, once a copier has reported."""
    client = HttpClient.from_kubeconfig(db.lab.kubeconfig)
    try:
        version = (await client.list(VOLUME_MOVES, db.namespace)).version
        spec = {"claimName": "data-db-0", "storageClassName": "subvolumes", "nodeName": "node-2"}
        await client.create(VOLUME_MOVES, {"metadata": {"name": "away", "namespace": db.namespace}, "spec": spec})
        async for event in client.watch(VOLUME_MOVES, db.namespace, since=version):
            status = event.object.get("status", {})
            if status.get("phase") == phase and (phase != "Copying" or "receiver" in status):
                return await asyncio.to_thread(then)
    finally:
        await client.close()


def kill_copiers(layout):
    for pid in leak_check.processes_of(layout.id, "moorings_core.volumes.copier"):
        with suppress(ProcessLookupError):  # in the last phases they end by themselves
            os.kill(pid, signal.SIGKILL)


def killer(lab, victim):
    """Return what kills a victim at once: its processes are looked up before."""
    layout = places.layout(lab)
    if victim == "copiers":
        return lambda: kill_copiers(layout)
    node = NODES[victim.split()[0]]
    if victim.endswith("node"):
        return lambda: asyncio.run(power.cut(Disk(layout, node)))
    pid = server_process(lab) if victim == "server" else places.agent_pid(lab, node)
    return lambda: os.kill(pid, signal.SIGKILL)


@pytest.mark.parametrize(("victim", "phase"), KILLS)
def test_a_move_goes_on_and_loses_nothing_whatever_is_killed(db, victim, phase):
    db.start(node="node-1", ending=500_000)
    assert db.get("pod", "db-0")["spec"]["nodeName"] == "node-1"
    if phase == "Holding":
        db.stay.touch()  # the phase lasts until the pod has ended
    try:
        asyncio.run(reached(db, phase, killer(db.lab, victim)))
    finally:
        db.stay.unlink(missing_ok=True)
    if victim.endswith("node"):
        node = NODES[victim.split()[0]]
        db.lab.moorings("node", "poweroff", node)
        if (victim, phase) == ("target node", "Holding"):
            db.lab.wait_for("the hold ends", lambda: db.get("volumemove", "away")["status"]["phase"] == "Copying", timeout=60)
            assert (db.backend(), db.has_every_record()) == ("image", True), "the pod goes on with the old volume"
        db.lab.moorings("node", "start", node)
    wait_server(db.lab)
    db.lab.wait_for("the move completes", lambda: db.get("volumemove", "away")["status"]["phase"] == "Completed", timeout=120)
    assert (db.backend(), db.has_every_record()) == ("btrfs", True)
    db.lab.wait_for("nothing but the two volumes is left", lambda: db.is_tidy() and len(db.volumes()) == 2, timeout=60)
