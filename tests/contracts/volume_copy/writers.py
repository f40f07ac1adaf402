"""Writers that change a volume in the ways that time stamps and caches hide."""

import mmap
import os
import random
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path

from moorings_core.kernel import extents, mounts

KIB = 1 << 10
MIB = 1 << 20
BLOCK = 4 * KIB
SIZES = {"small": 256 * KIB, "large": 4 * MIB, "preallocated": 4 * MIB, "sparse": 4 * MIB}


def create_files(directory: Path, rng: random.Random) -> None:
    directory.mkdir()
    for name, size in SIZES.items():
        with (directory / name).open("wb") as file:
            if name == "preallocated":
                os.posix_fallocate(file.fileno(), 0, size)
            elif name == "sparse":
                file.truncate(size)
            else:
                file.write(rng.randbytes(size))


@contextmanager
def slow_writes(root: Path, directory: Path, payload: Path, seconds: int):
    """Yield processes that each overwrite a file with one direct write, which an I/O limit keeps in flight for seconds."""
    device = os.stat(mounts.mount_of(str(root)).source).st_rdev
    is_v1 = Path("/sys/fs/cgroup/blkio").exists()
    with ExitStack() as stack:
        processes = []
        for name, size in SIZES.items():
            group = Path("/sys/fs/cgroup", "blkio" * is_v1, f"moorings-test-{os.getpid()}-{name}")
            group.mkdir()
            stack.callback(group.rmdir)
            limit = f"{os.major(device)}:{os.minor(device)} {'' if is_v1 else 'wbps='}{size // seconds}"
            (group / ("blkio.throttle.write_bps_device" if is_v1 else "io.max")).write_text(limit)
            write = ["dd", f"if={payload}", f"of={directory / name}", f"bs={size}", "count=1", "oflag=direct", "conv=notrunc,fsync"]
            command = ["sh", "-ec", 'echo 0 > "$0"; exec "$@" status=none', group / "cgroup.procs", *write]
            processes.append(stack.enter_context(subprocess.Popen(command)))
        yield processes
    assert [process.returncode for process in processes] == [0] * len(SIZES)


class RandomWriter:
    """Makes one kind of change to the files of its own directory, which it keeps open and mapped."""

    KINDS = ("buffered", "direct", "mapped", "renames")

    def __init__(self, directory: Path, kind: str, seed: int, stack: ExitStack) -> None:
        self._directory = directory
        self._rng = random.Random(f"{kind} {seed}")
        self._change = getattr(self, f"_{kind}")
        create_files(directory, self._rng)
        self._files = {name: os.open(directory / name, os.O_RDWR | os.O_DIRECT * (kind == "direct")) for name in SIZES}
        for descriptor in self._files.values():
            stack.callback(os.close, descriptor)
        self._maps = {name: stack.enter_context(mmap.mmap(file, 0)) for name, file in self._files.items() if kind == "mapped"}
        for owner in range(3):
            (directory / f"release-{owner}/private").mkdir(parents=True, mode=0o700 + owner)
            os.chown(directory / f"release-{owner}/private", owner, owner)

    def step(self) -> None:
        name = self._rng.choice(list(SIZES))
        length = BLOCK * self._rng.randint(1, 16)
        self._change(name, self._rng.randrange(0, SIZES[name] - length, BLOCK), self._rng.randbytes(length))

    def _buffered(self, name, offset, data):
        if self._rng.random() < 0.2:
            extents.punch_hole(self._files[name], offset, offset + len(data))
        else:
            os.pwrite(self._files[name], data[7:], offset + 3)
        os.utime(self._files[name], (1, 1))

    def _direct(self, name, offset, data):
        with mmap.mmap(-1, len(data)) as aligned:
            aligned[:] = data
            os.pwrite(self._files[name], aligned, offset)

    def _mapped(self, name, offset, data):
        self._maps[name][offset : offset + len(data)] = data

    def _renames(self, name, offset, data):
        names = self._rng.choice([list(SIZES), [f"release-{owner}" for owner in range(3)]])
        first, second = (self._directory / chosen for chosen in self._rng.sample(names, 2))
        aside = first.rename(self._directory / "aside")
        second.rename(first)
        aside.rename(second)
        aside.write_bytes(data)
        aside.rename(self._directory / "replaced")
