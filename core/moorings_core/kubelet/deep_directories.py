"""Measures and removes directory trees of any depth, by GNU du and rm.

A pod can nest directories beyond PATH_MAX and beyond Python's recursion limit, where `os.scandir` and `shutil.rmtree` fail.
"""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

COMMAND_SECONDS = 600.0


def usage(directory: Path) -> tuple[int, int]:
    """Return the bytes and inodes of a tree. Raises OSError. Blocks."""
    return _total(directory, "--block-size=1"), _total(directory, "--inodes")


def remove(directory: Path) -> None:
    """Remove a tree in which nothing is mounted. Raises OSError. Blocks."""
    try:
        shutil.rmtree(directory)
    except RecursionError:
        result = _run(directory, "rm", "-rf")
        if result.returncode:
            raise OSError(f"removing {directory} failed: {result.stderr[-200:]}") from None


def _total(directory: Path, unit: str) -> int:
    result = _run(directory, "du", "--summarize", unit)
    total = result.stdout.partition("\t")[0]
    if not total.isdigit():  # not the exit code, which is also 1 if a file vanishes meanwhile
        raise OSError(f"measuring {directory} failed: {result.stderr[-200:]}")
    return int(total)


def _run(directory: Path, *words: str) -> subprocess.CompletedProcess[str]:
    command = [*words, "--one-file-system", "--", str(directory)]
    try:
        return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False, timeout=COMMAND_SECONDS)
    except subprocess.TimeoutExpired as error:
        raise TimeoutError(f"{words[0]} took more than {COMMAND_SECONDS:g} s for {directory}") from error
