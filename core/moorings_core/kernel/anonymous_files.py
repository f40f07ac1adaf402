"""Files that exist only in memory. Source: memfd_create(2), in glibc since 2.27.

Pythons built against an older glibc, such as conda-forge's, have no `os.memfd_create`, though the machine's C library has the function.
"""

import ctypes
import os
from collections.abc import Iterator
from contextlib import contextmanager

MFD_CLOEXEC = 1
_libc = ctypes.CDLL(None, use_errno=True)


def create(name: str) -> int:
    """Return the descriptor of an empty file, which is closed at an execve. Raises OSError."""
    descriptor: int = _libc.memfd_create(name.encode(), MFD_CLOEXEC)
    if descriptor < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number), name)
    return descriptor


@contextmanager
def anonymous_file(name: str, content: bytes) -> Iterator[str]:
    """Yield a path from which this process can read the content. Raises OSError."""
    descriptor = create(name)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        yield f"/proc/self/fd/{descriptor}"
