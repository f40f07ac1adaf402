"""Keeps a node's DNS sockets open, and runs the stand-in while the agent does not read them.

Runs as `python -I -S keeper.py` on every node, so it imports only what costs little memory. It sleeps while no query arrives.
"""

import _socket
import os
import select
import sys
import time

PATIENCE_SECONDS = 1.0
"""How long an agent may stall. The stand-in has to start within the rest of musl's 5 s. Source: musl, src/network/resolvconf.c"""
PING_SECONDS = 0.25
LOOK_SECONDS = 0.05
RESTART_SECONDS = 2.0
SIGKILL = 9
STAND_IN = "moorings_proxy.dns.standby.stand_in"


class StandIn:
    """The process that answers. It finishes its queries and exits when its standard input is closed."""

    def __init__(self, directory: str, sockets: list[int]) -> None:
        self._command = [sys.executable, "-P", "-m", STAND_IN, directory, *map(str, sockets)]
        self._log = f"{directory}/stand-in.log"
        self._pids: list[int] = []
        self._input: int | None = None
        self._next_start = 0.0

    def start(self) -> None:
        """Start it, unless it serves or has just failed."""
        if self._input is not None or time.monotonic() < self._next_start:
            return
        reader, self._input = os.pipe()
        log = (os.POSIX_SPAWN_OPEN, 2, self._log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        try:
            self._pids.append(
                os.posix_spawn(sys.executable, self._command, os.environ, file_actions=[(os.POSIX_SPAWN_DUP2, reader, 0), log])
            )
        except OSError:  # memory is short, or an upgrade is replacing Python
            self._note_failure()
        finally:
            os.close(reader)

    def dismiss(self) -> None:
        """Tell it to end."""
        if self._input is not None:
            os.close(self._input)
            self._input = None

    def kill(self) -> None:
        """End it at once."""
        for pid in self._pids:
            os.kill(pid, SIGKILL)
            os.waitpid(pid, 0)

    def reap(self) -> bool:
        """Collect the processes that have ended, and return whether any is left."""
        running = [pid for pid in self._pids if not os.waitpid(pid, os.WNOHANG)[0]]
        if self._input is not None and self._pids[-1] not in running:
            self._note_failure()
        self._pids = running
        return bool(running)

    def _note_failure(self) -> None:
        self.dismiss()
        self._next_start = time.monotonic() + RESTART_SECONDS


def readable(descriptors: list[int], seconds: float | None) -> list[int]:
    """Wait for input or a hang-up. select(2) can't take the high numbers that an agent's descriptors may have."""
    poll = select.poll()
    for descriptor in descriptors:
        poll.register(descriptor, select.POLLIN)
    return [descriptor for descriptor, _ in poll.poll(None if seconds is None else seconds * 1000)]


def watch_agent(link: int, sockets: list[int], stand_in: StandIn) -> None:
    """Cover the agent's stalls, and return when it has closed the link. It echoes every byte."""
    while True:
        if not readable([link, *sockets], PING_SECONDS if stand_in.reap() else None):
            continue
        try:
            os.write(link, b"?")
            while not readable([link], PATIENCE_SECONDS):
                stand_in.reap()
                if readable(sockets, 0):
                    stand_in.start()
            if not os.read(link, 1):
                return
        except ConnectionError:
            return
        stand_in.dismiss()
        readable([link], PING_SECONDS)


def hand_over(listener: _socket.socket, sockets: list[int]) -> _socket.socket:
    """Send the sockets to a caller, and return its connection. Source: unix(7), SCM_RIGHTS."""
    connection = _socket.socket(fileno=listener._accept()[0])  # type: ignore[attr-defined]
    rights = b"".join(descriptor.to_bytes(4, sys.byteorder) for descriptor in sockets)
    try:
        connection.sendmsg([b"\0"], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, rights)])
    except OSError:
        pass  # the caller has died
    return connection


def main() -> None:
    """Run until another keeper has the socket's path, or the path is deleted."""
    path, *numbers = sys.argv[1:]
    link, listening, *sockets = map(int, numbers)
    listener = _socket.socket(fileno=listening)
    for private in (link, listening):
        os.set_inheritable(private, False)
    # Only now does the previous keeper end, so one of them has the sockets whenever the agent dies.
    os.rename(f"{path}.new", path)
    inode = os.stat(path).st_ino
    if os.fork():
        os._exit(0)
    stand_in = StandIn(os.path.dirname(path), sockets)
    watch_agent(link, sockets, stand_in)
    try:
        while os.stat(path).st_ino == inode:
            stand_in.reap()
            if readable(sockets, 0):
                stand_in.start()
            if readable([listening], LOOK_SECONDS):
                _caller = hand_over(listener, sockets)  # stays open: its end tells the caller that the port is free
    except FileNotFoundError:
        stand_in.kill()
        for descriptor in sockets:
            os.close(descriptor)


if __name__ == "__main__":
    main()
