"""What plans, swaps and the status say about retired ranges of pods, to which nodes with `wireguard` drop packets. Pure."""

from collections.abc import Sequence

from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.config.range_record import RETIRED
from moorings_core.ports.ranges import RETIRED_SECONDS

OPEN_RETIRED = f"to reach other machines in a retired range now, run `kubectl annotate configmap {NAME} -n {NAMESPACE} {RETIRED}-`"


def retirement_note(cidrs: Sequence[str]) -> str:
    """Say what happens to some retired ranges, and why."""
    minutes = RETIRED_SECONDS // 60
    return f"nodes drop packets to {', '.join(cidrs)} for {minutes} minutes after the swap, so that none for a former pod is in clear text"
