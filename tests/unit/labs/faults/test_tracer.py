"""The strace of a disk fault is ended whatever its tracees do."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from moorings_labs.faults import disk_tracers
from moorings_labs.faults.processes import wait_until

SPAWN = """
import os, sys
input()
os.posix_spawn("/bin/true", ["true"], {}, file_actions=[(os.POSIX_SPAWN_OPEN, 0, sys.argv[1], os.O_RDONLY, 0)])
"""
"""It stays in vfork(2) until the FIFO has a writer"""


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("strace"), reason="needs root and strace")
def test_a_tracer_ends_while_its_tracee_is_in_vfork(tmp_path):
    os.mkfifo(fifo := tmp_path / "fifo")
    with subprocess.Popen([sys.executable, "-c", SPAWN, fifo], stdin=subprocess.PIPE) as tracee:
        tracer, process = (
            subprocess.Popen(["strace", "-f", "-qq", "-o", "/dev/null", f"--attach={tracee.pid}"]),
            Path(f"/proc/{tracee.pid}"),
        )
        wait_until(lambda: disk_tracers._tracer(process), "strace has not attached")
        tracee.stdin.write(b"\n")
        tracee.stdin.close()
        wait_until((process / f"task/{tracee.pid}/children").read_text, "no child")
        try:
            disk_tracers.end_tracer(tracer.pid)
            assert disk_tracers._tracer(process) == 0
        finally:
            fifo.write_bytes(b"")
            tracer.wait(10)
    assert tracee.returncode == 0
