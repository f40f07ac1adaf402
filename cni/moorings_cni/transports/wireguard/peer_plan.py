"""The changes that lead a device's peers to those that are wanted. Pure."""

from collections.abc import Iterable, Sequence

from moorings_core.kernel.wireguard.settings import PeerSettings

from .peers import TunnelPeer

GREETING_KEEPALIVE = 25
"""Any interval will do: it is turned off again at once"""


def as_settings(peers: Iterable[TunnelPeer]) -> list[PeerSettings]:
    """Return what a device has once it was given some peers, but for the endpoints that it learns."""
    return [PeerSettings(peer.public_key, peer.allowed, peer.endpoint, peer.keepalive) for peer in peers if peer.public_key]


def plan(desired: Sequence[TunnelPeer], actual: Sequence[PeerSettings]) -> list[PeerSettings]:
    """Return changes in their order. A range moves to its new peer before the old peer is removed, so it always has one."""
    present = {peer.public_key: peer for peer in actual}
    wanted = {peer.public_key: peer for peer in desired if peer.public_key}
    leaving = [peer for peer in actual if peer.public_key not in wanted]
    learned = {network: peer.endpoint for peer in leaving for network in peer.allowed}
    changes = []
    for key, peer in wanted.items():
        if key in present:
            changes += _update(peer, present[key])
        else:
            inherited = next(filter(None, map(learned.get, peer.allowed)), None)  # of the same node, before its key was rotated
            endpoint = (inherited or peer.endpoint) if peer.roams else (peer.endpoint or inherited)
            changes.append(PeerSettings(key, peer.allowed, endpoint, peer.keepalive))
    return changes + [PeerSettings(peer.public_key, is_removed=True) for peer in leaving]


def _update(peer: TunnelPeer, actual: PeerSettings) -> list[PeerSettings]:
    allowed = peer.allowed
    keeps_endpoint = peer.endpoint == actual.endpoint or (peer.roams and actual.endpoint is not None)
    has_surplus = not actual.allowed <= allowed
    change = PeerSettings(
        actual.public_key,
        allowed=allowed if has_surplus else allowed - actual.allowed,
        endpoint=None if keeps_endpoint else peer.endpoint,
        keepalive=None if peer.keepalive == (actual.keepalive or 0) else peer.keepalive,
        replaces_allowed=has_surplus,
    )
    return [] if change == PeerSettings(actual.public_key) else [change]


def greetings(changes: Sequence[PeerSettings], actual: Sequence[PeerSettings]) -> list[PeerSettings]:
    """Return changes that start a handshake with each new peer, by turning its keepalive on and off.

    A peer that still has a session with our previous process would notice only after 15 s, and one whose handshake came before we knew
    its key repeats it only after 5 s. Source: the WireGuard paper, sections 6.4 and 6.5.
    """
    quiet = [peer.public_key for peer in new_contacts(changes, actual) if not peer.keepalive]
    return [PeerSettings(key, keepalive=interval) for interval in (GREETING_KEEPALIVE, 0) for key in quiet]


def new_contacts(changes: Sequence[PeerSettings], actual: Sequence[PeerSettings]) -> list[PeerSettings]:
    """Return the changes that add a peer whose endpoint is known."""
    present = {peer.public_key for peer in actual}
    return [change for change in changes if change.public_key not in present and change.endpoint]


def restart(peer: PeerSettings) -> list[PeerSettings]:
    """Return changes that make a device forget its handshake with a peer, and greet it again."""
    removal = PeerSettings(peer.public_key, is_removed=True)
    addition = PeerSettings(peer.public_key, peer.allowed, peer.endpoint, peer.keepalive)
    return [removal, addition, *greetings([addition], actual=())]
