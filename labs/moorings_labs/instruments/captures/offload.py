"""Makes an interface send finished frames while any capture watches it.

A veth passes up to 64 kB of TCP at once, with checksums that nobody fills in. Without checksum offload the kernel drops segmentation
offload too, and does both before packet sockets see the frame. A link's own properties use gso_max_segs, which this leaves alone.
Source: Linux, net/core/dev.c (netdev_fix_features, validate_xmit_skb).

Each capture holds a shared lock on a file for the interface, and the last one restores what the file says. If that one is killed,
the next capture there does.
"""

import fcntl
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from moorings_core.base.file_lock import exclusive
from moorings_core.kernel import ethtool
from moorings_core.kernel.namespaces import call_in, identity
from moorings_labs.links.ends import End, LinkGone

WAS_ON = b"on"


@contextmanager
def suspended(directory: Path, sender: End) -> Iterator[None]:
    """Turn offload off during a block. Raises OSError, LinkGone."""
    directory.mkdir(exist_ok=True)
    path = directory / _key(sender)
    with exclusive(directory):
        file = path.open("ab", buffering=0)
        fcntl.flock(file, fcntl.LOCK_SH)
    try:
        if call_in(sender.netns, lambda: ethtool.transmit_checksum(sender.interface)):
            file.write(WAS_ON)
            call_in(sender.netns, lambda: ethtool.set_transmit_checksum(sender.interface, False))
        yield
    finally:
        with file, suppress(BlockingIOError, FileNotFoundError), exclusive(directory):  # another capture runs, or the lab is gone
            fcntl.flock(file, fcntl.LOCK_UN)
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            with suppress(OSError, LinkGone):
                if path.read_bytes() and _key(sender) == path.name:
                    call_in(sender.netns, lambda: ethtool.set_transmit_checksum(sender.interface, True))
            path.unlink()


def _key(end: End) -> str:
    return f"{identity(end.netns)[1]}-{end.require().index}"
