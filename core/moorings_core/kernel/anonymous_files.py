"""Files that exist only in memory. Source: memfd_create(2), in glibc since 2.27.

Pythons built against an older glibc, such as conda-forge's, have no `os.memfd_create`, though the machine's C library has the function.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager

from moorings_core.kernel.libc import checked, libc

MFD_CLOEXEC = 1


def create(name: str) -> int:
    """Return the descriptor of an empty file, which is closed at an execve. Raises OSError."""
    return checked(libc.memfd_create(name.encode(), MFD_CLOEXEC), name)


@contextmanager
def anonymous_file(name: str, content: bytes) -> Iterator[str]:
    """Yield a path from which this process can read the content. Raises OSError."""
    descriptor = create(name)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        yield f"/proc/self/fd/{descriptor}"
