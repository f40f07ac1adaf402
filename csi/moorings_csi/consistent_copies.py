"""Consistent copies of several btrfs subvolumes, for group snapshots.

A frozen btrfs takes no snapshots, so writers can't be held by a freeze. But the kernel makes snapshots while it commits, when no
writer is at work, and those of one commit are of one moment: as after a power cut, what was synced later in one volume is there only if
what was synced earlier in another is. Which commit a copy is of can be read. So all are asked for at once until they come in one.
"""

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from moorings_core.kernel import btrfs

from .errors import StorageError

TRIES = 200
"""One in three brings two or three volumes together, one in six brings ten"""
HEAD_START = 0.001
"""Seconds from asking for a commit until it has begun, which can't be observed"""
COPY = "copy"


@contextmanager
def consistent_copies(sources: Sequence[Path], directory: Path, gone: set[int]) -> Iterator[Sequence[Path]]:
    """Yield a writable copy of each source, below a directory that ends with the body; a caller that keeps one moves it away.

    gone: takes the qgroups of copies that were removed. Raises StorageError.
    """
    places = [directory / str(number) for number in range(len(sources))]
    directory.mkdir(parents=True, mode=0o700)
    try:
        for place in (*places, directory / "ahead"):
            place.mkdir()  # each its own: the kernel makes one copy at a time in a directory
        btrfs.create(directory / "empty")
        yield _of_one_commit(sources, places, gone)
    finally:
        remove(directory, gone)


def remove(directory: Path, gone: set[int]) -> None:
    """Remove what is left of copies that were made below a directory."""
    for place in directory.iterdir():
        for path in (place, *(place.iterdir() if place.is_dir() else ())):
            if btrfs.is_subvolume(path):
                _discard(path, gone)
        if place.exists():
            place.rmdir()
    directory.rmdir()


def _of_one_commit(sources: Sequence[Path], places: Sequence[Path], gone: set[int]) -> Sequence[Path]:
    made = [place / COPY for place in places]
    for _ in range(TRIES):
        _copy_all(sources, made)
        _discard(places[0].parent / "ahead" / COPY, gone)
        if len({btrfs.commit_of(path) for path in made}) == 1:
            return made
        for path in made:
            _discard(path, gone)
    raise StorageError(f"{len(sources)} subvolumes could not be copied in one commit of the kernel: try again when there are fewer writes")


def _copy_all(sources: Sequence[Path], made: Sequence[Path]) -> None:
    """Ask for all copies while another commit is under way: requests made before it ends are part of the next one."""
    directory, go = made[0].parent.parent, threading.Event()
    with ExitStack() as opened, ThreadPoolExecutor(len(made) + 1) as threads:
        ready = [opened.enter_context(btrfs.copying(*pair, read_only=False)) for pair in zip(sources, made, strict=True)]
        ahead = opened.enter_context(btrfs.copying(directory / "empty", directory / "ahead" / COPY, read_only=False))
        waiting = [threads.submit(_after, go, copy) for copy in ready]
        btrfs.commit(directory)  # what the copies have to write out first is little then
        waiting.append(threads.submit(ahead))
        time.sleep(HEAD_START)
        go.set()
        for each in waiting:
            each.result()


def _after(go: threading.Event, copy: Callable[[], None]) -> None:
    go.wait()
    copy()


def _discard(path: Path, gone: set[int]) -> None:
    gone.add(btrfs.group_of(path))
    btrfs.delete(path)
