"""Gets programs from conda-forge, through the user's own package manager, which verifies their checksums.

Source: conda-forge/kubernetes-feedstock, whose package kubernetes-server also brings those of a node.
"""

from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.terminal.progress import step

from .release import NoRelease

SOURCE = "conda-forge"
MANAGERS = ("micromamba", "mamba", "conda")
SECONDS = 1800.0


def install(package: str, prefix: Path) -> Path:
    """Create an environment with a package, such as "kubernetes-server=1.34"; return its programs' directory. Raises NoRelease."""
    manager = next(filter(None, map(programs.find, MANAGERS)), None)
    if manager is None:
        raise NoRelease(f"the source {SOURCE} needs one of {', '.join(MANAGERS)} on the PATH")
    command = [manager, "create", "--yes", "--quiet", "--override-channels", "--channel", SOURCE, "--prefix", str(prefix), package]
    try:
        with step(f"installing {package} from {SOURCE}"):
            programs.run(command, timeout=SECONDS)
    except programs.ProgramError as error:
        raise NoRelease(f"{SOURCE} gives no {package}: check the version. {Path(manager).name} says:\n{error.reason}") from None
    return prefix / "bin"
