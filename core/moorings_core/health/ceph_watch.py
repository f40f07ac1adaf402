"""Reports the health of the Ceph on the cluster's own disks. A server does that if `moorings cluster create` has given it a key.

Source: Ceph's "Health checks". `ceph health mute CODE` silences a check here, too.
"""

import json
from collections.abc import Sequence
from functools import partial

from moorings_core.base import programs
from moorings_core.base.monitoring.problem_watch import watch
from moorings_core.base.threads import in_thread
from moorings_core.config import own_ceph
from moorings_core.ports.objects import Object

INTERVAL_SECONDS = 20.0
ANSWER_SECONDS = 20.0
RECHECK_SECONDS = 10.0
"""Ceph's client takes a third of a second of CPU time, and a recovery can last for hours"""
WATCHED = (
    "OSD_FULL",
    "OSD_BACKFILLFULL",
    "OSD_NEARFULL",
    "POOL_FULL",
    "POOL_NEAR_FULL",
    "MON_CLOCK_SKEW",
    "PG_AVAILABILITY",
    "PG_DEGRADED",
    "OSD_DOWN",
    "MON_DOWN",
    "MON_DISK_LOW",
    "MGR_DOWN",
    "FS_DEGRADED",
    "MDS_INSUFFICIENT_STANDBY",
    "DEVICE_HEALTH",
)
"""The warnings that are reported beside all errors. The order decides what a message that is cut off still says"""
ADVICE = "see `ceph health detail` on a host with cephDisks"


async def watch_own_ceph() -> None:
    """Watch until cancelled."""
    await watch("ceph", _probe, INTERVAL_SECONDS, RECHECK_SECONDS)


def problem(status: Object, hosts: Sequence[str] = ()) -> str:
    """Return what needs attention in the answer of `ceph status`, or "". hosts: those with an OSD that is down. Pure."""
    checks = {code: check for code, check in status["health"]["checks"].items() if not check.get("muted")}
    errors = [code for code, check in checks.items() if check["severity"] == "HEALTH_ERR" and code not in WATCHED]
    messages = [checks[code]["summary"]["message"] for code in (*errors, *WATCHED) if code in checks]
    if hosts:
        messages.insert(0, f"disks are down on {', '.join(hosts)}")
    osds = status["osdmap"]
    down = osds["num_osds"] - osds["num_up_osds"]
    if down and "OSD_DOWN" not in status["health"]["checks"]:  # Ceph stops warning once it has copied the data elsewhere
        messages.append(f"{down} of {osds['num_osds']} OSDs are down: replace their disks, or take them out of the cluster file")
    return f"{'; '.join(messages)}; {ADVICE}" if messages else ""


async def _probe() -> str:
    if not own_ceph.HEALTH_KEYRING.exists():
        return ""
    try:
        status = await _ask("status")
        if not problem(status):
            return ""
        tree = await _ask("osd", "tree", "down")
    except programs.ProgramTimeout:
        return "its monitors have no quorum, so the I/O of its volumes waits"
    return problem(status, sorted(node["name"] for node in tree["nodes"] if node["type"] == "host"))


async def _ask(*words: str) -> Object:
    command = ["ceph", "--name", own_ceph.HEALTH_USER, *words, "--format", "json"]
    done = await in_thread(partial(programs.run, command, timeout=ANSWER_SECONDS))
    answer: Object = json.loads(done.stdout)
    return answer
