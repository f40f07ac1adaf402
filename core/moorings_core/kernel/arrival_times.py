"""Erases the time at which packets arrive on an interface, so that sockets stamp them when they are read.

ping(8) computes round trips from that time (SO_TIMESTAMP), and would not see how long a packet then waits in NFQUEUE.
Source: net/socket.c, __sock_recv_timestamp; linux/bpf.h. The hook, tcx, needs Linux 6.6.
"""

import ctypes
import os
import struct
from contextlib import ExitStack

NAME = b"moorings_tstamp"
SCHED_CLS = 3
TCX_INGRESS = 46
MAX_PROGRAMS = 64
_INFO = struct.Struct("=64x15sx")
"""bpf_prog_info up to the name"""
_INSTRUCTIONS = (
    (0xB7, 0, 0, 0),  # r0 = 0
    (0x7B, 1, 152, 0),  # skb->tstamp = r0
    (0xB7, 0, 0, -1),  # r0 = TCX_NEXT
    (0x95, 0, 0, 0),  # exit
)


def set_erased(index: int, is_erased: bool) -> None:
    """Attach or detach the program on an interface of the calling thread's namespace. Idempotent. Raises OSError."""
    libbpf = ctypes.CDLL("libbpf.so.1")
    with ExitStack() as descriptors:
        program = _attached(libbpf, index, descriptors)
        if is_erased and program is None:
            code = b"".join(struct.pack("<BBhi", *instruction) for instruction in _INSTRUCTIONS)
            program = _checked(libbpf.bpf_prog_load(SCHED_CLS, NAME, b"", code, ctypes.c_size_t(len(_INSTRUCTIONS)), None))
            descriptors.callback(os.close, program)
            _checked(libbpf.bpf_prog_attach(program, index, TCX_INGRESS, 0))
        elif program is not None and not is_erased:
            _checked(libbpf.bpf_prog_detach2(program, index, TCX_INGRESS))


def _attached(libbpf: ctypes.CDLL, index: int, descriptors: ExitStack) -> int | None:
    ids = (ctypes.c_uint32 * MAX_PROGRAMS)()
    count = ctypes.c_uint32(MAX_PROGRAMS)
    _checked(libbpf.bpf_prog_query(index, TCX_INGRESS, 0, None, ids, ctypes.byref(count)))
    for program_id in ids[: count.value]:
        program = _checked(libbpf.bpf_prog_get_fd_by_id(program_id))
        descriptors.callback(os.close, program)
        info = ctypes.create_string_buffer(_INFO.size)
        _checked(libbpf.bpf_obj_get_info_by_fd(program, info, ctypes.byref(ctypes.c_uint32(_INFO.size))))
        if _INFO.unpack(info.raw) == (NAME,):
            return program
    return None


def _checked(result: int) -> int:
    if result < 0:
        raise OSError(-result, os.strerror(-result), "bpf")
    return result
