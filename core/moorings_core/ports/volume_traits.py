"""What a storage backend declares of its new volumes, so that a plan can judge them before the backend runs."""

from collections.abc import Callable
from dataclasses import dataclass

NODE = "kubernetes.io/hostname"
"""The topology of volumes that belong to one node."""
ZONE = "topology.kubernetes.io/zone"
"""The topology of volumes that the nodes of one zone reach."""
BLOCK = 4096
"""The bytes by which file systems allocate space."""
SMALL_FILE = 2048
"""The largest file that btrfs keeps in its metadata (max_inline in btrfs(5))."""


@dataclass(frozen=True, slots=True)
class Contents:
    """What a volume holds, in terms that don't depend on its file system. Holes and further hard links take no data.

    Attributes:
        data: The bytes of files and long symbolic links, each rounded up to BLOCK.
        padding: The part of `data` that only rounds up files of at most SMALL_FILE bytes.
        inodes: The number of files of all kinds.
        directories: The number of directories among them.
        names: The bytes of all names, each with 12 more for its entry in a directory.
    """

    data: int = 0
    padding: int = 0
    inodes: int = 0
    directories: int = 0
    names: int = 0


@dataclass(frozen=True, slots=True)
class Room:
    """What an empty volume offers to its pods.

    Attributes:
        size: The bytes that they can write.
        inodes: The files that they can create, or None if only `size` limits those.
        needed: A function that returns how much of `size` some contents take.
    """

    size: int
    inodes: int | None
    needed: Callable[[Contents], int]


@dataclass(frozen=True, slots=True)
class VolumeTraits:
    """The new volumes of a class.

    Attributes:
        topology: The label that the nodes which reach a volume have in common: NODE, ZONE, or "" if all nodes reach it.
        is_open: Whether every user can write to the root of a new volume, without `fsGroup`.
        room: A function of the requested bytes, or None if sizes are not enforced.
    """

    topology: str
    is_open: bool = False
    room: Callable[[int], Room] | None = None
