"""A packet socket that follows its point: a power cycle replaces a node's namespace, and the switch's port to it."""

import socket
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from moorings_core.kernel import packet_filter
from moorings_core.kernel.namespaces import call_in, identity, is_netns
from moorings_core.kernel.packet_socket import Frame, PacketSocket
from moorings_labs.links.ends import LinkGone

from . import offload
from .points import Point


class Tap:
    """Passes the frames of a point on."""

    def __init__(self, point: Point, program: bytes, locks: Path, on_frame: Callable[[Frame], None]) -> None:
        self.socket: PacketSocket | None = None
        self.dropped = 0
        self._point = point
        self._program = program
        self._locks = locks
        self._on_frame = on_frame
        self._namespace = (0, 0)
        self._interfaces: dict[int, ExitStack] = {}

    def follow(self) -> bool:
        """Listen on the interfaces as they are now; return whether any is new. Raises OSError."""
        try:
            namespace = identity(self._point.netns)
            if self.socket is None or namespace != self._namespace:
                self.close()
                self.socket = PacketSocket(self._point.netns)
                self._namespace = namespace
            return self._follow_interfaces(self.socket)
        except OSError:
            if is_netns(self._point.netns):
                raise
            self.close()
            return False

    def _follow_interfaces(self, sock: PacketSocket) -> bool:
        names = {index: name for index, name in call_in(self._point.netns, socket.if_nameindex) if name in self._point.senders}
        for index in self._interfaces.keys() - names.keys():
            self._interfaces.pop(index).close()
        additions = names.keys() - self._interfaces.keys()
        for index in additions:
            self._interfaces[index] = ExitStack()
            with suppress(LinkGone, FileNotFoundError):  # the peer is being powered off
                for sender in self._point.senders[names[index]]:
                    self._interfaces[index].enter_context(offload.suspended(self._locks, sender))
        if additions:
            sock.set_filter(packet_filter.on_interfaces(names, self._program))
        return bool(additions)

    def drain(self, until: float = float("inf")) -> None:
        """Pass on what has been queued up to a time in nanoseconds; under a flood the queue is never empty."""
        if self.socket:
            while frame := self.socket.receive():
                self._on_frame(frame)
                if frame.nanoseconds > until:
                    break
            self.dropped += self.socket.take_drops()

    def close(self) -> None:
        """Pass on the last frames, and release socket and interfaces."""
        try:
            if self.socket:
                self.socket.set_filter(packet_filter.NOTHING)
                self.drain()
                self.socket.close()
        finally:
            self.socket = None
            while self._interfaces:
                self._interfaces.popitem()[1].close()
