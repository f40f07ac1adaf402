"""The C library, for the system calls that Python lacks."""

import ctypes
import os

libc = ctypes.CDLL(None, use_errno=True)


def checked(result: int, filename: str | None = None) -> int:
    """Return the result of a call. Raises OSError with the call's errno if it is negative."""
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number), filename)
    return result
