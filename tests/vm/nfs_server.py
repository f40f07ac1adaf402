"""The kernel's NFS server in the machine."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .packages import install, run

ROOT = Path("/tmp/export")
"""Is exported as / with no_root_squash"""
SQUASHED = Path("/tmp/export/squashed")
"""Is exported as /squashed with root_squash"""


def start() -> Path:
    """Start the server unless it runs, and return ROOT."""
    install("nfs")
    if ROOT.exists():
        return ROOT
    ROOT.mkdir()
    run("mkfs.ext4", "-q", f"{ROOT}.img", "512M")  # tmpfs has no extended attributes for users
    run("modprobe", "loop")
    run("mount", "-o", "loop", f"{ROOT}.img", ROOT)
    SQUASHED.mkdir()
    run("mount", "-t", "tmpfs", "-o", "mode=755,uid=65534", "squashed", SQUASHED)
    Path("/var/lib/nfs/v4recovery").mkdir(parents=True, exist_ok=True)
    for name in ("etab", "rmtab"):
        Path("/var/lib/nfs", name).touch()
    options = "rw,insecure,no_subtree_check"
    Path("/etc/exports").write_text(f"{ROOT} *({options},no_root_squash,fsid=0)\n{SQUASHED} *({options},root_squash,fsid=1)\n")
    for module in ("nfsd", "nfsv4"):
        run("modprobe", module)
    run("mount", "-t", "nfsd", "nfsd", "/proc/fs/nfsd")
    run("exportfs", "-a")
    run("rpc.mountd", "--no-nfs-version", "3")
    run("rpc.nfsd", "--no-nfs-version", "3", "2")
    Path("/proc/fs/nfsd/v4_end_grace").write_text("Y")
    return ROOT


@contextmanager
def unreachable(address: str) -> Iterator[None]:
    """Drop the packets to one of the server's IPv4 addresses."""
    chain = f"type filter hook input priority 0; ip daddr {address} tcp dport 2049 drop;"
    run("nft", "-f", "-", input=f"table inet away {{ chain in {{ {chain} }}; }}")
    try:
        yield
    finally:
        run("nft", "delete", "table", "inet", "away")
