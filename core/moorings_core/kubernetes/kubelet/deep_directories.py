"""Measures and removes directory trees of any depth, by GNU du and rm.

A pod can nest directories beyond PATH_MAX and beyond Python's recursion limit, where `os.scandir` and `shutil.rmtree` fail.
"""

import shutil
from pathlib import Path

from moorings_core.base import programs

COMMAND_SECONDS = 600.0


def usage(directory: Path) -> tuple[int, int]:
    """Return the bytes and inodes of a tree. Raises OSError. Blocks."""
    return _total(directory, "--block-size=1"), _total(directory, "--inodes")


def remove(directory: Path) -> None:
    """Remove a tree in which nothing is mounted. Raises OSError. Blocks."""
    try:
        shutil.rmtree(directory)
    except RecursionError:
        programs.run(["rm", "-rf", "--one-file-system", "--", directory], timeout=COMMAND_SECONDS)


def _total(directory: Path, unit: str) -> int:
    result = programs.run(["du", "--summarize", unit, "--one-file-system", "--", directory], timeout=COMMAND_SECONDS, check=False)
    total = result.stdout.partition("\t")[0]
    if not total.isdigit():  # not the exit code, which is also 1 if a file vanishes meanwhile
        raise OSError(f"measuring {directory} failed: {result.stderr[-200:]}")
    return int(total)
