"""What the network namespace of a process receives: new connections, datagrams, and data on the connections that it has accepted.

Source: proc_net(5) and RFC 4022 (tcpPassiveOpens); sock_diag(7), linux/inet_diag.h, linux/tcp.h (struct tcp_info).
"""

import math
import struct
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

from . import sock_diag

# tcpi_last_data_sent and tcpi_last_data_recv, in milliseconds; tcpi_bytes_received
_TIMES = struct.Struct("=44xI4xI")
_RECEIVED = struct.Struct("=128xQ")

_SEGMENTS_SENT = struct.Struct("=156xI")
"""tcpi_data_segs_out"""


class Connection(NamedTuple):
    """Seconds since an established TCP connection last received data, and since it last sent some; as exact as the kernel's tick.

    `sent` is infinite before the first answer. The kernel counts from the handshake then, which is often in the tick of the request.
    """

    received: float
    sent: float


def arrivals(pid: int, *, datagrams: bool) -> int:
    """Return a count that grows with each TCP connection accepted and, if wanted, each UDP datagram read. Raises OSError."""
    directory = Path(f"/proc/{pid}/net")
    rows = [line.split() for line in (directory / "snmp").read_text().splitlines()]
    counts = {
        names[0] + name: value
        for names, values in zip(rows[::2], rows[1::2], strict=True)
        for name, value in zip(names, values, strict=True)
    }
    opened = int(counts["Tcp:PassiveOpens"])
    return opened + int(counts["Udp:InDatagrams"]) + _datagrams6(directory / "snmp6") if datagrams else opened


def connections(pid: int, ports: Collection[int]) -> list[Connection]:
    """Return the established TCP connections to these local ports that have received any data. Blocking. Raises OSError."""
    infos = sock_diag.tcp_infos(f"/proc/{pid}/ns/net", ports)
    return [_connection(info) for info in infos if _RECEIVED.unpack_from(info)[0]]


def _connection(info: bytes) -> Connection:
    sent, received = _TIMES.unpack_from(info)
    (segments,) = _SEGMENTS_SENT.unpack_from(info)
    return Connection(received / 1000, sent / 1000 if segments else math.inf)


def _datagrams6(file: Path) -> int:
    """A kernel without IPv6 has no such file."""
    lines = file.read_text().splitlines() if file.exists() else ()
    return sum(int(line.split()[1]) for line in lines if line.startswith("Udp6InDatagrams"))
