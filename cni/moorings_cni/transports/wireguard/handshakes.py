"""Waits for the sessions with new peers, and repeats handshakes that have crossed.

Two nodes that learn each other's key at the same moment both send an initiation. Each then answers the other's, which replaces its own
handshake, and so drops the answer that it gets. Neither has a session, neither tries again for 5 s, and under traffic the next attempts
can cross as well. A peer that is removed and added again has no such delay.

Source: the WireGuard paper, sections 5.4.5 and 6.4; wireguard-go, `ConsumeMessageInitiation` and `SendHandshakeInitiation`.
"""

import time
from collections.abc import Collection

from moorings_core.base.log import get_logger
from moorings_core.kernel.wireguard.control import Control
from moorings_core.kernel.wireguard.settings import PeerSettings, Settings

from . import peer_plan

log = get_logger(__name__)
WAIT_SECONDS = 0.25
"""The delay that a peer causes if it is down or does not know our key yet"""
FIRST_PAUSE_SECONDS = 0.005


def complete(control: Control, own_key: bytes, greeted: Collection[bytes]) -> None:
    """Give the peers that were just greeted a moment to get a session. Blocks. Raises OSError.

    Both ends wait, so that neither sends pods' packets into a link without a session. Only the end with the lower key starts again.
    """
    crossed = [peer for peer in _without_session(control, greeted) if peer.received_bytes]
    if ours := [peer for peer in crossed if own_key < peer.public_key]:
        control.write(Settings(peers=tuple(change for peer in ours for change in peer_plan.restart(peer))))
        log.info("wireguard handshakes repeated", peers=len(ours))
    _without_session(control, {peer.public_key for peer in crossed})


def _without_session(control: Control, keys: Collection[bytes]) -> list[PeerSettings]:
    """Wait until some peers have a session, and return those that get none in time. The pauses grow, as each look reads all peers."""
    if not keys:
        return []
    deadline = time.monotonic() + WAIT_SECONDS
    pause = FIRST_PAUSE_SECONDS
    while True:
        time.sleep(pause)
        waiting = [peer for peer in control.read().peers if peer.public_key in keys and not peer.last_handshake]
        pause = min(4 * pause, deadline - time.monotonic())
        if not waiting or pause <= 0:
            return waiting
