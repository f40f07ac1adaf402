"""Keeps the key, port and peers of the node's WireGuard link."""

import time
from collections.abc import Sequence

from moorings_cni import wireguard_links
from moorings_core.base.log import get_logger
from moorings_core.base.polling import Attempts
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Link
from moorings_core.kernel.wireguard import module
from moorings_core.kernel.wireguard.control import PATIENCE, Control
from moorings_core.kernel.wireguard.settings import PeerSettings, Settings
from moorings_core.ports.network import NetworkError

from . import handshakes, peer_plan
from .keys import NodeKey
from .peers import TunnelPeer

log = get_logger(__name__)
MODULE_PERIOD = 120.0
"""Seconds between comparisons with the kernel's module while nothing changes: each one starts a process"""
NEW_SECONDS = 120.0
"""For how long a link or key is new. Later, a node that joins has greeted us before we learn of it, so the handshakes can't cross"""


class Device:
    """Methods block, and raise NetworkError, RtnetlinkError and OSError."""

    def __init__(self) -> None:
        self._written: tuple[int, Settings, frozenset[TunnelPeer]] | None = None
        self._compared_at = 0.0
        self._link_index = 0
        self._public_key = b""
        self._new_until = 0.0

    def ensure(self, link: Link, key: NodeKey, port: int, peers: Sequence[TunnelPeer]) -> None:
        """Give a link this key, this port and exactly these peers, and set it up."""
        own = Settings(key.private, port)
        if (link.index, key.public) != (self._link_index, self._public_key):
            self._link_index = link.index
            self._public_key = key.public
            self._new_until = time.monotonic() + NEW_SECONDS
        wanted = link.index, own, frozenset(peers)
        is_recent = link.kind == module.KIND and time.monotonic() < self._compared_at + MODULE_PERIOD
        if link.up and is_recent and wanted == self._written:
            return
        self._written = None
        with wireguard_links.control(link) as control:
            actual = control.read() if link.up else _set_up(link, control)
            _write_own(control, own, actual)
            self._write_peers(control, peers, actual.peers)
        self._written = wanted
        self._compared_at = time.monotonic()

    def change(self, link: Link, before: Sequence[TunnelPeer], after: Sequence[TunnelPeer]) -> None:
        """Change some peers, without comparing the others."""
        assumed = peer_plan.as_settings(before)
        if peer_plan.plan(after, assumed):
            self._written = None
            with wireguard_links.control(link) as control:
                self._write_peers(control, after, assumed)

    def _write_peers(self, control: Control, peers: Sequence[TunnelPeer], actual: Sequence[PeerSettings]) -> None:
        changes = peer_plan.plan(peers, actual)
        if not changes:
            return
        control.write(Settings(peers=(*changes, *peer_plan.greetings(changes, actual))))
        log.info("wireguard peers changed", changes=len(changes))
        if time.monotonic() < self._new_until:
            handshakes.complete(control, self._public_key, {peer.public_key for peer in peer_plan.new_contacts(changes, actual)})


def _set_up(link: Link, control: Control) -> Settings:
    """Return the settings once the device has a port. wireguard-go needs a moment for that, and greets no peer before."""
    with rtnetlink.connect() as connection:
        connection.apply([rtnetlink.set_link(link.index, up=True)])
    for _ in Attempts(PATIENCE, 0.01):
        if (actual := control.read()).port:
            return actual
    raise NetworkError(f"{link.name} is up, but has opened no UDP port")


def _write_own(control: Control, own: Settings, actual: Settings) -> None:
    """Only what differs is written: wireguard-go reopens its socket for any port that it is given."""
    if own.port and own.port != actual.port:
        wireguard_links.require_free(own.port)
    control.write(
        Settings(
            private_key=None if own.private_key == actual.private_key else own.private_key,
            port=None if own.port == actual.port else own.port,
            mark=None if (own.mark or 0) == (actual.mark or 0) else own.mark or 0,
        )
    )
