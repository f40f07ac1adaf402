"""The folder that a failed test leaves: an export of each of its labs."""

import asyncio
import itertools
import os
import re
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from moorings_labs.diagnostics import export
from moorings_labs.lab import find_lab
from moorings_labs.picture.timeline_page import Failure

MAX_NAME = 120


def write(root: Path, labs: Sequence[str], failure: Failure) -> list[str]:
    """Create a new folder below root, and return lines for the test's report. Raises OSError, MooringsError."""
    owner = next(path for path in (root, *root.parents) if path.exists()).stat()
    with suppress(FileExistsError):
        root.mkdir(parents=True)
        (root / ".gitignore").write_text("*\n")
        _hand_over(root, owner)
    folder = _new_folder(root, re.sub(r"[^A-Za-z0-9_.]+", "-", failure.test)[-MAX_NAME:].strip("-."))
    lines = []
    try:
        (folder / "failure.txt").write_text(f"{failure.test}\n\n{failure.traceback}\n", encoding="utf-8", errors="replace")
        for name in labs:
            target = folder / name if len(labs) > 1 else folder
            with ThreadPoolExecutor(1) as pool:  # this thread's event loop belongs to the user's tests
                problems = pool.submit(asyncio.run, export.logs(find_lab(name), target, failure)).result()
            lines += [str(target / "timeline.html"), *(f"  left out: {problem}" for problem in problems)]
    finally:
        _hand_over(folder, owner)
    return lines


def _new_folder(root: Path, name: str) -> Path:
    numbers = itertools.count(2)
    folder = root / name
    while True:
        with suppress(FileExistsError):
            folder.mkdir()
            return folder
        folder = root / f"{name}.{next(numbers)}"


def _hand_over(folder: Path, owner: os.stat_result) -> None:
    """Under sudo the project's owner must be able to delete it. Bottom-up and without following links, as that user may add some."""
    with suppress(PermissionError):  # NFS with root_squash
        for _, _, files, descriptor in os.fwalk(folder, topdown=False):
            for file in files:
                os.chown(file, owner.st_uid, owner.st_gid, dir_fd=descriptor, follow_symlinks=False)
            os.fchown(descriptor, owner.st_uid, owner.st_gid)
