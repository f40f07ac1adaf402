"""PID 1 of a lab's node."""

import os
import signal

from moorings_labs.node.node_init import Child


def test_programs_start_with_unblocked_signals(tmp_path):
    log = tmp_path / "log"
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    try:
        child = Child({"name": "program", "command": ["grep", "SigBlk", "/proc/self/status"], "log": str(log)})
        child.start()
        os.waitpid(child.pid, 0)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)
    assert log.read_text().split()[1] == "0" * 16
