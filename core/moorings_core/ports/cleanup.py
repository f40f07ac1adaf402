"""What `moorings uninstall` asks of packages whose backends leave something in a node's kernel or outside the agent's directories.

An entry point of the group `moorings.cleanup` is a `Cleanup`. It is called when the agent and the pods have stopped, and once more to see
that nothing is left.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from .runtime import CniDirectories


class Removal(NamedTuple):
    """One step of a cleanup. description: what it does, as in "delete file PATH"."""

    description: str
    apply: Callable[[], object]


@dataclass(frozen=True, slots=True)
class CleanupContext:
    """The agent that was installed; the fields are those of `node.NodeContext`. The API may be gone."""

    root: Path
    run: Path
    cgroup: str
    cni: CniDirectories


Cleanup = Callable[[CleanupContext], Sequence[Removal]]
"""Returns what is still to be removed, and nothing that belongs to another program. Changes nothing; blocks."""
