"""The access log. It goes on without the agent; as its writer can't reopen it, rotation copies and truncates.

HAProxy 2.6 clears O_APPEND of a descriptor that it logs to (fd_set_nonblock in its fd.c), and would overwrite the lines of the process
before it. So it writes to a pipe, and a process that ends with it appends to the file.
"""

import fcntl
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import programs

PIPE_BYTES = 1 << 20
"""HAProxy drops lines while the pipe is full"""
IN_BATCHES = f"while (sysread STDIN, $lines, {PIPE_BYTES}) {{ syswrite STDOUT, $lines; select undef, undef, undef, 0.01 }}"
"""A reader that wakes for each line may preempt the writing thread; the others then drop lines (fd_write_frag_line in fd.c)"""
WITHOUT_PERL = ("sh", "-c", "until cat; do sleep 1; done")
"""`cat` fails while the disk is full"""


@dataclass(frozen=True, slots=True)
class AccessLog:
    """A file of at most about max_bytes, and older ones named .1, .2 and so on: max_files in all. Methods block."""

    path: Path
    max_bytes: int
    max_files: int

    @contextmanager
    def opened(self) -> Iterator[int]:
        """Yield a descriptor that appends, for as long as any process has it open."""
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.touch(0o600)
        append = ("setsid", "--fork", *((perl, "-e", IN_BATCHES) if (perl := programs.find("perl")) else WITHOUT_PERL))
        reading, writing = os.pipe()
        with open(writing, "wb"):
            with open(reading, "rb") as source, self.path.open("ab") as file:
                programs.run(append, stdin=source, stdout=file, stderr=subprocess.DEVNULL, cwd="/", timeout=10)
            with suppress(PermissionError):
                fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
            yield writing

    def rotate(self) -> None:
        """Truncate the file if it is full; on a full disk without a copy."""
        with suppress(FileNotFoundError):
            if self.path.stat().st_size < self.max_bytes:
                return
            for number in range(self.max_files - 2, 0, -1):
                with suppress(FileNotFoundError):
                    os.replace(f"{self.path}.{number}", f"{self.path}.{number + 1}")
            with suppress(OSError):
                Path(f"{self.path}.1").touch(0o600)
                shutil.copyfile(self.path, f"{self.path}.1")
            os.truncate(self.path, 0)
