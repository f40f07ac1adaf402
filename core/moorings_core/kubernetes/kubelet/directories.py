"""Directories of the agent, closed to other users of the node: they hold Secrets and tokens of pods.

Containers don't mind: they have a volume itself, not the way to it. Source: the kubelet's setupDataDirs and makePodDataDirs (0750).
"""

import stat
from pathlib import Path

MODE = 0o750


def make(*directories: Path) -> None:
    """Make directories that only root and its group can enter, and close those that are open to others. Raises OSError."""
    for directory in directories:
        directory.mkdir(parents=True, exist_ok=True, mode=MODE)
        mode = stat.S_IMODE(directory.stat().st_mode)
        if mode & ~MODE:
            directory.chmod(mode & MODE)
