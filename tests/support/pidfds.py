"""Descriptors of processes, for which conda-forge's Pythons have no functions. Source: pidfd_open(2), pidfd_send_signal(2)."""

import ctypes
import os

PIDFD_SEND_SIGNAL = 424
PIDFD_OPEN = 434
"""The numbers of both system calls are the same on x86-64 and arm64"""

_libc = ctypes.CDLL(None, use_errno=True)


def open_process(pid):
    """Return a descriptor that becomes readable when the process ends. Raises OSError."""
    return _call(PIDFD_OPEN, pid, 0)


def send_signal(descriptor, number):
    _call(PIDFD_SEND_SIGNAL, descriptor, number, 0, 0)


def _call(*arguments):
    result = _libc.syscall(*map(ctypes.c_long, arguments))
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return result
