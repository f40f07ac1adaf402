"""Sockets to nf_tables that are closed a moment later, in the background.

Closing one waits 10 ms and more, until the kernel has freed the deleted rules. Source: nf_tables_api.c, nft_rcv_nl_event.
They are not kept for longer, because they keep the namespace of a node that is off alive.
"""

import atexit
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from moorings_core.kernel import namespaces
from moorings_core.kernel.nftables import connection, libnftables

LINGER_SECONDS = 0.15


class Sockets:
    """For text and for messages, in one namespace."""

    def __init__(self, netns: str) -> None:
        self.messages = connection.connect(netns)
        self.text = libnftables.Commands(netns)

    def close(self) -> None:
        """Close both. The first does the waiting, because closing the second holds up all calls of libnftables."""
        self.messages.close()
        self.text.close()


_lock = threading.RLock()
_open: dict[tuple[int, int], Sockets] = {}


@contextmanager
def opened(netns: str) -> Iterator[Sockets]:
    """Lend the sockets of a namespace. Raises OSError, NftablesError."""
    identity = namespaces.identity(netns)
    with _lock:
        if not _open:
            timer = threading.Timer(LINGER_SECONDS, _close_all)
            timer.daemon = True
            timer.start()
        if identity not in _open:
            _open[identity] = Sockets(netns)
        yield _open[identity]


@atexit.register
def _close_all() -> None:
    with _lock:
        idle = list(_open.values())
        _open.clear()
    for sockets in idle:
        sockets.close()
