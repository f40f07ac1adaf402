"""Connected sockets of a network namespace, and its cookie. Source: sock_diag(7), linux/inet_diag.h."""

from __future__ import annotations

import os
import socket
import struct
from collections.abc import Collection, Iterator

from .namespaces import call_in
from .nftables.wire import attribute_map

NETLINK_SOCK_DIAG = 4
BY_FAMILY = 20
NLM_F_REQUEST = 1
NLM_F_DUMP = 0x300
NLMSG_ERROR = 2
NLMSG_DONE = 3
SO_NETNS_COOKIE = 71
ESTABLISHED = 1 << 1
INET_DIAG_INFO = 2
_HEADER = struct.Struct("=IHHII")
_REQUEST = struct.Struct("=BBBxI")
_ID = struct.Struct(">HH16s16s")
_ANSWER_ID = 4
"""Where an answer has its inet_diag_sockid: 48 bytes, ports and addresses first, the cookie last."""
_ANSWER_ATTRIBUTES = 72


def tcp_infos(netns: str, ports: Collection[int]) -> list[bytes]:
    """Return the struct tcp_info of each established TCP socket of a namespace on one of these local ports. Blocking. Raises OSError."""

    def body() -> list[bytes]:
        with _open() as sock:
            return [info for family in (socket.AF_INET, socket.AF_INET6) for info in _infos(sock, family, ports)]

    return call_in(netns, body)


def cookie_of(netns: str) -> int:
    """Return the unique cookie of a network namespace, as bpf_get_netns_cookie does. Raises OSError."""

    def body() -> int:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            return int.from_bytes(sock.getsockopt(socket.SOL_SOCKET, SO_NETNS_COOKIE, 8), "little")

    return call_in(netns, body)


def _open() -> socket.socket:
    sock = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_CLOEXEC, NETLINK_SOCK_DIAG)
    sock.settimeout(5)
    return sock


def _infos(sock: socket.socket, family: int, ports: Collection[int]) -> Iterator[bytes]:
    request = _REQUEST.pack(family, socket.IPPROTO_TCP, 1 << (INET_DIAG_INFO - 1), ESTABLISHED) + bytes(48)
    for kind, body in _ask(sock, BY_FAMILY, NLM_F_DUMP, request):
        if kind == NLMSG_ERROR:
            number = -struct.unpack_from("=i", body)[0]
            raise OSError(number, os.strerror(number), "listing TCP sockets")
        if _ID.unpack_from(body, _ANSWER_ID)[0] in ports and (info := attribute_map(body[_ANSWER_ATTRIBUTES:]).get(INET_DIAG_INFO)):
            yield info


def _ask(sock: socket.socket, kind: int, flags: int, body: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield the answers as (kind, body), up to what ends them."""
    sock.send(_HEADER.pack(_HEADER.size + len(body), kind, NLM_F_REQUEST | flags, 1, 0) + body)
    while True:
        data, at = sock.recv(1 << 17), 0
        while at + _HEADER.size <= len(data):
            length, answer, *_ = _HEADER.unpack_from(data, at)
            if answer == NLMSG_DONE:
                return
            yield answer, data[at + _HEADER.size : at + length]
            if answer == NLMSG_ERROR:
                return
            at += length + (-length % 4)
