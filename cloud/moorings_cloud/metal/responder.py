"""Base class of the ARP and neighbour discovery responders."""

import asyncio
import socket
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable

BURST = 64
FRAME_BYTES = 128
"""Enough of a frame for any request"""


class Responder(ABC):
    """A packet socket on one link."""

    def __init__(self, sock: socket.socket, rival: Callable[[str, bytes], None] = lambda address, mac: None) -> None:
        """rival: called with (address, mac) when another host announces an address that is ours."""
        self._socket, self._rival = sock, rival
        self._mine: dict[bytes, str] = {}
        self._until = float("inf")
        self.heard = float("-inf")
        """When the last frame came that passed the socket's filter"""
        self.probed: dict[bytes, str] = {}
        """Hosts that were asked for their hardware addresses"""
        self.answered: set[str] = set()
        """Those of them that were heard since"""
        self.failed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Has the error once the link is down or gone"""

    @abstractmethod
    def packed(self, address: str) -> bytes:
        """Return an address as it stands in frames."""

    @abstractmethod
    def announcements(self, address: bytes) -> Iterable[bytes]:
        """Return the frames that announce an address to all neighbours."""

    @abstractmethod
    def questions(self, address: bytes, hosts: Iterable[bytes]) -> Iterable[bytes]:
        """Return questions for hosts' hardware addresses, asked from an address: who is asked learns where the asker is."""

    def introductions(self, address: bytes, routers: Iterable[bytes]) -> Iterable[bytes]:
        """Return questions by which routers learn of a new holder that ignore announcements, or limit them."""
        return self.questions(address, routers)

    @abstractmethod
    def answer(self, frame: bytes, mine: Collection[bytes]) -> bytes | None:
        """Return the answer to a frame that asks for one of these addresses, None to any other."""

    @abstractmethod
    def announced(self, frame: bytes) -> tuple[bytes, bytes] | None:
        """Return (address, mac) that a frame announces to all neighbours, None for any other frame."""

    @abstractmethod
    def speaker(self, frame: bytes) -> bytes:
        """Return the address whose hardware address a frame tells; anything for other frames."""

    def answer_for(self, address: str, *, answer: bool) -> None:
        """Begin or cease to answer for an address."""
        if answer:
            self._mine[self.packed(address)] = address
        else:
            self._mine.pop(self.packed(address), None)

    def answer_until(self, moment: float) -> None:
        """Answer until a moment of the monotonic clock: a process that was stopped may have questions from before in its socket."""
        self._until = moment

    def announce(self, address: str, routers: Iterable[str] = ()) -> None:
        """Send the announcements of an address once, and introduce it to routers. Raises OSError."""
        packed = self.packed(address)
        self.send((*self.announcements(packed), *self.introductions(packed, map(self.packed, routers))))

    def send(self, frames: Iterable[bytes]) -> None:
        """Send frames. Raises OSError."""
        for frame in frames:
            self._socket.send(frame)

    def start(self) -> None:
        """Answer from now on."""
        asyncio.get_running_loop().add_reader(self._socket.fileno(), self._readable)

    def close(self) -> None:
        """Stop answering."""
        asyncio.get_running_loop().remove_reader(self._socket.fileno())
        self._socket.close()
        self.failed.cancel()

    def _readable(self) -> None:
        try:
            for _ in range(BURST):
                self._receive(self._socket.recv(FRAME_BYTES))
        except BlockingIOError:
            return
        except OSError as error:
            asyncio.get_running_loop().remove_reader(self._socket.fileno())
            if not self.failed.done():
                self.failed.set_exception(error)

    def _receive(self, frame: bytes) -> None:
        self.heard = time.monotonic()
        if host := self.probed.get(self.speaker(frame)):
            self.answered.add(host)
        if self.heard >= self._until:
            return
        if reply := self.answer(frame, self._mine):
            self._socket.send(reply)
        elif (found := self.announced(frame)) and found[0] in self._mine:
            self._rival(self._mine[found[0]], found[1])
