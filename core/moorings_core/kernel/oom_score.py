"""Keeps child processes from inheriting the protection from the OOM killer that the units give to server and agent.

Source: proc(5), oom_score_adj: it is inherited over fork and exec, and raising it needs no privilege; choom(1) of util-linux.
"""

import shutil
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

ADJUSTMENT = Path("/proc/self/oom_score_adj")


def without_oom_protection(command: Sequence[str]) -> list[str]:
    """Return a command that runs with the adjustment 0 if this process has a lower one. A missing program is left to the caller."""
    with suppress(FileNotFoundError):
        if int(ADJUSTMENT.read_text()) < 0 and (choom := shutil.which("choom")) and shutil.which(command[0]):
            return [choom, "-n", "0", "--", *command]
    return list(command)
