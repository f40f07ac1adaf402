"""Gets data off full disks once new ones are there. A full OSD also holds back recovery, so Ceph alone would stay full for ever.

Source: Ceph's "Health checks", OSD_FULL and PG_RECOVERY_FULL; "Troubleshooting OSDs", No free drive space.
"""

from functools import partial

from moorings_core.base.terminal.progress import say
from moorings_core.ports.losses import enumeration

from .admin import Admin, Delay

MARGIN = 0.015
HIGHEST_RATIO = 0.969
"""Just below osd_failsafe_full_ratio"""


async def relieve(admin: Admin, seconds: float) -> None:
    """Raise the limit a little until all OSDs are below the former one. Raises ScriptFailed, StepFailed."""
    [osd_map] = await admin.query("osd dump")
    if not any("full" in osd["state"] for osd in osd_map["osds"] if osd["up"]):
        return
    limit = osd_map["full_ratio"]
    fullest = max((await _used_parts(admin)).values())
    raised = max(limit, min(fullest + MARGIN, HIGHEST_RATIO))
    say(f"raising Ceph's full ratio from {limit:.3f} to {raised:.3f}, until the new disks have taken their part")
    await admin.ceph("osd", "set-full-ratio", f"{raised:.4f}")
    try:
        await admin.wait(partial(_excess, admin, limit), seconds, "writes still wait")
    finally:
        await admin.ceph("osd", "set-full-ratio", f"{limit:.4f}")


async def _excess(admin: Admin, limit: float) -> Delay | None:
    excess = {name: part - limit for name, part in (await _used_parts(admin)).items() if part >= limit}
    if not excess:
        return None
    return Delay(f"{enumeration(sorted(excess))} is still full; its host needs another disk", 1 + int(sum(excess.values()) * 1e6))


async def _used_parts(admin: Admin) -> dict[str, float]:
    [usage] = await admin.query("osd df")
    return {osd["name"]: osd["utilization"] / 100 for osd in usage["nodes"]}
