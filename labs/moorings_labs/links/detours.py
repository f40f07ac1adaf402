"""Detours: queues that a fault's rules fill with chosen packets, and that the relay serves on any kernel. One file each."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from moorings_core.kernel import namespaces
from moorings_core.ports.links import LinkProperties

from .damage import Damage

SUFFIX = ".detour"
FIRST_QUEUE = 0x4000
QUEUES = 0x4000
"""They end where those of `directions` begin"""


@dataclass(frozen=True, slots=True)
class Detour:
    """A queue of one network namespace, whose packets are either held back or damaged."""

    owner: str
    netns: str
    inode: int
    queue: int
    effect: LinkProperties | Damage

    @property
    def key(self) -> str:
        """The name of its file, and of the relay's request."""
        return f"{self.owner}-{self.inode}-{self.queue}{SUFFIX}"

    def has_namespace(self) -> bool:
        """Whether the path still leads to the same namespace."""
        try:
            return namespaces.identity(self.netns)[1] == self.inode
        except OSError:
            return False


def save(directory: Path, detour: Detour) -> None:
    """Record a detour. Call it with the links' lock. The directory ends with a reboot, so nothing is synced."""
    draft = directory / "draft"
    draft.write_text(json.dumps(asdict(detour) | {"is_damage": isinstance(detour.effect, Damage)}))
    draft.replace(directory / detour.key)


def load(directory: Path, key: str) -> Detour | None:
    """Return a detour, or None."""
    try:
        fields = json.loads((directory / key).read_bytes())
    except FileNotFoundError:
        return None
    effect = Damage if fields.pop("is_damage") else LinkProperties
    return Detour(**fields | {"effect": effect(**fields["effect"])})


def keys(directory: Path, owner: str = "*") -> list[str]:
    """Return the keys of one owner's detours, or of all."""
    return [file.name for file in directory.glob(f"{owner}-*{SUFFIX}")]
