"""A cleanup tells `moorings uninstall` what a package's backends have left in a node's kernel or outside the agent's directories.

An entry point of the group `moorings.cleanup` is a `Cleanup`. It is called when the agent and the pods have stopped, and once more to see
that nothing is left.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from .runtime import CniDirectories


class Removal(NamedTuple):
    """One step of a cleanup.

    Attributes:
        description: What the step does, such as "delete file PATH".
        apply: The function that does it.
    """

    description: str
    apply: Callable[[], object]


@dataclass(frozen=True, slots=True)
class CleanupContext:
    """The paths of the agent that is being uninstalled, with the same meanings as in `node.NodeContext`. The API may be gone.

    Attributes:
        root: The directory for state that survives a reboot.
        run: The directory for state that does not.
        cgroup: The node's cgroup within each hierarchy, or "" for the root.
        cni: Where the runtime looks for CNI files.
    """

    root: Path
    run: Path
    cgroup: str
    cni: CniDirectories


Cleanup = Callable[[CleanupContext], Sequence[Removal]]
"""A blocking function that lists what remains to be removed. It changes nothing, and omits whatever belongs to other programs."""
