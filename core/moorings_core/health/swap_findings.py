"""Swaps that have left their section half changed, or unchanged."""

from moorings_core.ports.findings import Finding
from moorings_core.ports.objects import name_of
from moorings_core.swaps.backend_swap import Phase, last_begun, last_effective, phase_of, status_of

from .snapshot import Snapshot


def failed_swaps(snapshot: Snapshot) -> list[Finding]:
    """Return a finding for each section whose last swap has Failed."""
    return [
        Finding.failed(
            "swaps", f"{section}: backendswap/{name_of(swap)} has Failed: {status_of(swap)['message']}", "correct that, and swap again"
        )
        for section, swap in last_effective(snapshot.swaps).items()
        if phase_of(swap) is Phase.FAILED
    ]


def rolled_back_swaps(snapshot: Snapshot) -> list[Finding]:
    """Return a remark for each section whose last swap was undone. The cluster works as before, so that is no problem."""
    return [
        Finding("swaps", f"{section}: backendswap/{name_of(swap)} was rolled back: {status_of(swap).get('message', '')}")
        for section, swap in last_begun(snapshot.swaps).items()
        if phase_of(swap) is Phase.ROLLED_BACK
    ]
