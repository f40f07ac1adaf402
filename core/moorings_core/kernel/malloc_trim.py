"""Returns free heap memory of this process to the kernel (malloc_trim).

An allocator keeps what a busy moment needed; a process that runs for months alongside a hundred of its kind must not.
Source: malloc_trim(3), mallopt(3), glibc.
"""

import ctypes

TRIM_THRESHOLD = -1
MMAP_THRESHOLD = -3
ARENA_MAX = -8
BIG = 64 << 10
LARGE = 512 << 10


def share_heap() -> None:
    """Have all threads share one heap; nothing where the C library has no such call. To be called before there are threads.

    glibc gives threads heaps of their own, and each keeps what was freed in it: 1.5 MB of an idle agent's 45.
    """
    if adjust := getattr(ctypes.CDLL(None), "mallopt", None):
        adjust(ARENA_MAX, 1)


def save() -> None:
    """Have the allocator keep less from now on; nothing where the C library has no such call. To be called before there are threads.

    Blocks of BIG bytes go back to the kernel when they are freed, and threads share one heap. Left to itself, glibc learns from the first
    page of a list that blocks of its size are common, and keeps the holes that they leave: 8 MiB of a proxy's 64.
    """
    if adjust := getattr(ctypes.CDLL(None), "mallopt", None):
        for what, value in ((MMAP_THRESHOLD, BIG), (TRIM_THRESHOLD, BIG), (ARENA_MAX, 1)):
            adjust(what, value)


def unmap_large_blocks() -> None:
    """Return blocks of LARGE bytes to the kernel when they are freed; does nothing where the C library has no such call.

    By default glibc raises this threshold to the largest block seen, and then keeps some 50 MB after a few requests of 1 MB.
    """
    if adjust := getattr(ctypes.CDLL(None), "mallopt", None):
        adjust(MMAP_THRESHOLD, LARGE)
        adjust(TRIM_THRESHOLD, 4 * LARGE)


def release() -> bool:
    """Give back what is free; return whether there was anything, False also where the C library has no such call."""
    trim = getattr(ctypes.CDLL(None), "malloc_trim", None)
    return bool(trim and trim(0))
