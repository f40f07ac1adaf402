"""Moves this process into the namespaces of the user's labs, for good. Source: setns(2).

`python -m moorings_labs.rootless.entry COMMAND...` runs a command in all of them but the network's.
"""

import os
import socket
import subprocess
import sys
from pathlib import Path

from moorings_core.base.file_lock import exclusive
from moorings_core.kernel import namespaces
from moorings_labs import layout

from . import channel, delegation, id_maps, mode
from .mode import RootlessError

SBIN = ("/usr/local/sbin", "/usr/sbin", "/sbin")


class Unavailable(RootlessError):
    """This machine does not let the user run labs."""

    def __init__(self, reason: str) -> None:
        super().__init__(
            f"you are not root, and {reason}. This is required for labs without root: "
            "try sudo, or see in `moorings doctor` what an administrator has to do once"
        )
        self.reason = reason


def join_existing() -> None:
    """Join if the labs in `layout.root()` are rootless. Raises as `join`."""
    if mode.is_active() or not mode.has_rootless_labs():
        return
    if os.geteuid() == 0:
        raise RootlessError(f"the labs in {layout.root()} are rootless: run this as their owner, without sudo")
    join()


def join(*, network: bool = True, across_exec: bool = False) -> None:
    """Join unless this process is root, there or on the machine. Raises Unavailable, RootlessError, OSError.

    across_exec: the namespaces are also kept for the program that this process becomes.
    """
    if os.geteuid() == 0:
        return
    if reason := id_maps.missing_range() or id_maps.missing_program():
        raise Unavailable(reason)
    if len(os.listdir("/proc/self/task")) > 1:
        raise RootlessError(
            "a process with threads, such as a worker of pytest-xdist, can't enter the user namespace of rootless labs: "
            "put `moorings unshare` before your command"
        )
    labs = Path(os.environ.get(layout.ROOT) or layout.user_root()).absolute()
    variables = _variables(labs)
    directory = os.getcwd()
    lease, cgroup, descriptors = _lease(labs)
    os.set_inheritable(lease.detach(), across_exec)
    if cgroup:
        delegation.join(Path(cgroup))
    for descriptor in descriptors:
        namespaces.join(descriptor)
        os.close(descriptor)
    if network:
        namespaces.enter(str(mode.NETWORK))
    os.environ.update(variables)
    os.environ.pop("SUDO_UID", None)  # of `sudo -u`: that ID is another user here
    os.chdir(directory)


def _variables(labs: Path) -> dict[str, str]:
    """Without these, programs would look up root's name and home."""
    path = os.pathsep.join(dict.fromkeys([*os.get_exec_path(), *SBIN]))
    return {layout.ROOT: str(labs), "PATH": path, "HOME": os.path.expanduser("~"), "LOGNAME": id_maps.user_name()}


def _lease(labs: Path) -> tuple[socket.socket, str | None, list[int]]:
    """Return a connection that keeps the holder alive, the labs' cgroup, and their namespaces."""
    try:
        labs.mkdir(parents=True, exist_ok=True, mode=0o700)
        if labs.stat().st_uid != os.geteuid():
            raise Unavailable(f"{labs} is not yours ({layout.ROOT} chooses the directory of labs)")
        with exclusive(labs):
            connection = channel.connect(labs) or _start_holder(labs)
            with connection:
                channel.send(connection, {"join": True})
                answer, descriptors = channel.receive(connection)
                return connection.dup(), answer["cgroup"], descriptors
    except OSError as error:
        raise Unavailable(f"no user namespace can be set up ({error})") from None


def _start_holder(labs: Path) -> socket.socket:
    with channel.listen(labs) as listener:
        command = [sys.executable, "-P", "-m", f"{__package__}.holder", str(labs)]
        quiet = subprocess.DEVNULL
        starter = subprocess.Popen(command, stdin=listener.fileno(), stdout=quiet, stderr=quiet, cwd="/", start_new_session=True)
    code = starter.wait(channel.ANSWER_SECONDS)
    if connection := channel.connect(labs):
        return connection
    raise OSError(f"{' '.join(command)} ended with exit code {code}")


if __name__ == "__main__":
    join(network=False)
    os.execvp(sys.argv[1], sys.argv[1:])
