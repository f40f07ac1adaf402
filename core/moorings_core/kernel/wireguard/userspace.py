"""wireguard-go: a daemon that outlives the process that starts it, and ends when its link is deleted.

Its TUN link exists exactly as long as it runs. Source: wireguard-go's main.go and ipc/uapi_unix.go.
"""

import socket
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import file_lock, programs
from moorings_core.kernel.open_file_limit import with_initial_limit

from .control import PATIENCE, Control

PROGRAM = "wireguard-go"
KIND = "tun"
SOCKETS = Path("/var/run/wireguard")
"""Compiled into the program, and shared by all network namespaces that see this directory"""


def start(program: str, names: Iterable[str]) -> str:
    """Start a daemon in the calling thread's network namespace, with the first name whose socket is free; return that. Raises OSError."""
    SOCKETS.mkdir(parents=True, exist_ok=True)
    with file_lock.exclusive(SOCKETS):
        name = next((name for name in names if not is_listening(name)), None)
        if name is None:
            raise OSError(f"all sockets for {PROGRAM} in {SOCKETS} are in use")
        _start_daemon(program, name)
        with control(name) as daemon:
            daemon.read()  # until it answers, it may still reset the link's MTU
        return name


def _start_daemon(program: str, name: str) -> None:
    """The command returns once link and socket exist. Without LOG_LEVEL in its environment the daemon keeps none of our pipes."""
    result = programs.run(with_initial_limit([program, name]), env={}, cwd="/", start_new_session=True, timeout=PATIENCE, check=False)
    if result.returncode:
        lines = (result.stdout or result.stderr).strip().splitlines() or [f"exit code {result.returncode}"]
        raise OSError(f"{PROGRAM} failed: {lines[-1]}")


def is_listening(name: str) -> bool:
    """Whether a daemon has the socket of a name."""
    try:
        with control(name):
            return True
    except (FileNotFoundError, ConnectionRefusedError):
        return False


@contextmanager
def control(name: str) -> Iterator[Control]:
    """Connect to the daemon of a link. Raises OSError."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(PATIENCE)
        connection.connect(str(SOCKETS / f"{name}.sock"))
        yield Control(connection)
