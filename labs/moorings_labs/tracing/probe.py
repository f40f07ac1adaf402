"""Sends one packet through an ordinary socket, with a token that NAT leaves alone: in the payload, or as TCP's sequence number.

Source: ip(7) and ipv6(7), IP_RECVERR and IP_PMTUDISC_PROBE; tcp(7); net/ipv4/tcp_ipv4.c (connect keeps a sequence set by TCP_REPAIR).
"""

import errno
import fcntl
import secrets
import select
import socket
import struct
import termios
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field

from moorings_core.base.polling import Attempts

from .packets import ECHO_REQUEST, HEADER_BYTES, ICMP, icmp_error
from .result import Outcome

PROTOCOLS = ("tcp", "udp", "icmp")
OPTIONS = {4: (socket.IPPROTO_IP, 11, 10), 6: (socket.IPPROTO_IPV6, 25, 23)}
"""The level, RECVERR and MTU_DISCOVER"""
PMTUDISC_PROBE = 3
IPV6_DONTFRAG = 62
TCP_REPAIR = 19
TCP_REPAIR_QUEUE = 20
TCP_QUEUE_SEQ = 21
TCP_SEND_QUEUE = 2
POLL_SECONDS = 0.005


@dataclass(frozen=True, slots=True)
class Answer:
    """What the socket has told. error: an errno, 0 for success and for silence. data_size: of TCP's data packet, once that is sent."""

    outcome: Outcome
    error: int = 0
    data_size: int = 0


@dataclass(frozen=True, slots=True)
class Probe:
    """size: of the IP packet; 0 for the smallest."""

    protocol: str
    address: str
    port: int = 0
    size: int = 0
    token: bytes = field(default_factory=lambda: b"m" + secrets.token_bytes(7))

    @property
    def version(self) -> int:
        """4 or 6."""
        return 6 if ":" in self.address else 4

    @property
    def sequence(self) -> int:
        """TCP's first sequence number. All later ones have the same upper half."""
        return int.from_bytes(self.token[1:3]) << 16 | self.token[3] + 1

    @property
    def socket_kind(self) -> tuple[int, int, int]:
        """The arguments of socket(2)."""
        kinds = {"tcp": (socket.SOCK_STREAM, socket.IPPROTO_TCP), "udp": (socket.SOCK_DGRAM, socket.IPPROTO_UDP)}
        return (socket.AF_INET6 if self.version == 6 else socket.AF_INET, *kinds.get(self.protocol, (socket.SOCK_RAW, ICMP[self.version])))

    def send(self, sock: socket.socket, timeout: float) -> Answer:
        """Send the packet and wait for the answer. Raises OSError."""
        level, receive_errors, discover_mtu = OPTIONS[self.version]
        sock.setblocking(False)
        sock.setsockopt(level, receive_errors, 1)
        if self.protocol == "tcp":
            return self._connect(sock, timeout)
        sock.setsockopt(level, discover_mtu, PMTUDISC_PROBE)  # a learned path MTU would stop the second trace at its source
        if self.version == 6:
            sock.setsockopt(level, IPV6_DONTFRAG, 1)
        return self._exchange(sock, timeout)

    def _connect(self, sock: socket.socket, timeout: float) -> Answer:
        for option, value in ((TCP_REPAIR, 1), (TCP_REPAIR_QUEUE, TCP_SEND_QUEUE), (TCP_QUEUE_SEQ, self.sequence), (TCP_REPAIR, 0)):
            sock.setsockopt(socket.IPPROTO_TCP, option, struct.pack("=I", value))
        error = sock.connect_ex((self.address, self.port))
        if error == errno.EINPROGRESS:
            if not any(_wakeups(sock, select.POLLOUT, timeout)):
                return Answer("dropped")
            error = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if answer := self._queued_error(sock):
            return answer
        if error not in (0, errno.ECONNRESET, errno.EPIPE):  # the latter two follow a complete handshake
            return Answer("refused" if error == errno.ECONNREFUSED else "dropped", error)
        return self._send_segment(sock, timeout) if self.size else Answer("reached")

    def _send_segment(self, sock: socket.socket, timeout: float) -> Answer:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("=ii", 1, 0))  # no retransmission after the trace
        has_timestamps = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 8)[5] & 1
        headers = HEADER_BYTES[self.version] + (32 if has_timestamps else 20)
        size = min(self.size, headers + sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG))
        try:
            sock.send(b"." * (size - headers))
        except ConnectionError:
            return Answer("refused", errno.ECONNRESET)
        for _ in Attempts(timeout, POLL_SECONDS):  # no event tells of an acknowledgement
            if not any(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4))):
                return Answer("reached", 0, size)
            error = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
            if error in (errno.ECONNRESET, errno.EPIPE) and any(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4))):
                return Answer("refused", errno.ECONNRESET, size)
        return Answer("dropped", 0, size)

    def _exchange(self, sock: socket.socket, timeout: float) -> Answer:
        payload = self.token.ljust(self.size - HEADER_BYTES[self.version] - 8, b".")
        try:
            sock.connect((self.address, self.port))
            sock.send(payload if self.protocol == "udp" else self._echo_request(payload))
        except OSError as error:
            return self._queued_error(sock) or Answer("dropped", error.errno or 0)
        for _ in _wakeups(sock, select.POLLIN, timeout):
            if answer := self._queued_error(sock):
                return answer
            with suppress(OSError):  # a raw socket is also woken by errors about other pings
                message = sock.recv(256)[20 if self.version == 4 else 0 :]
                if self.protocol == "udp" or (message[8:16] == self.token and message[0] != ECHO_REQUEST[self.version]):
                    return Answer("reached")
        return Answer("dropped")

    def _echo_request(self, payload: bytes) -> bytes:
        """Return the message with IPv4's checksum (RFC 1071); the kernel computes IPv6's."""
        kind = bytes([ECHO_REQUEST[self.version], 0])
        rest = self.token[4:] + payload
        checksum = -int.from_bytes(kind + rest + bytes(len(rest) % 2)) % 0xFFFF
        return kind + checksum.to_bytes(2) + rest

    def _queued_error(self, sock: socket.socket) -> Answer | None:
        with suppress(BlockingIOError):
            quote, controls, _, _ = sock.recvmsg(64, 256, socket.MSG_ERRQUEUE)
            if self.protocol != "icmp" or self.token in quote:
                error, kind, code = struct.unpack_from("=IxBB", controls[0][2])
                return Answer("refused" if icmp_error(self.version, kind, code) in ("port unreachable", "prohibited") else "dropped", error)
        return None


def _wakeups(sock: socket.socket, events: int, timeout: float) -> Iterator[bool]:
    deadline = time.monotonic() + timeout
    poller = select.poll()
    poller.register(sock, events)
    while timeout > 0 and poller.poll(timeout * 1000):
        yield True
        timeout = deadline - time.monotonic()
