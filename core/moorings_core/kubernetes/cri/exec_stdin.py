"""Stdin of exec: commands read all of their input, even if they close their output early.

containerd stops to pass a command's input on as soon as the command's stdout or stderr has ended. `sh -c 'cat > FILE'` gives its
stdout away at once: of a long input it gets some 192 KiB, of a short one now and then nothing. So the command is run below a shell
that holds both for as long as it runs, where the container has one.

Source: containerd, cri/io/exec_io.go (ExecIO.Attach); containerd issues 12734 and 13934.
"""

from collections.abc import Sequence
from pathlib import PurePath

RUNTIMES = frozenset(("containerd",))
"""The runtimes that do so, by the names that they give themselves"""
SHELLS = frozenset(("sh", "ash", "bash", "dash", "ksh", "mksh", "zsh"))
HOLD = 'exec 3>&2 2>/dev/null; (exec "$0" "$@" 2>&3 3>&-); exit $?'
"""The shell's own stderr is closed: it would say there by which signal a command was ended."""
FINDS = 'command -v -- "$0"'


def is_shell(command: Sequence[str]) -> bool:
    """Whether a command is a shell, which then can hold its own output."""
    return PurePath(command[0]).name in SHELLS


def looked_for(command: Sequence[str]) -> list[str]:
    """Return the command that succeeds where a container has both a shell and the program of a command."""
    return ["sh", "-c", FINDS, command[0]]


def holding_output(command: Sequence[str]) -> list[str]:
    """Return the command that runs a command and holds its output; its exit code is the command's."""
    return [command[0] if is_shell(command) else "sh", "-c", HOLD, *command]
