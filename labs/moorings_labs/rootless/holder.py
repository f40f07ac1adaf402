"""Keeps the namespaces of a directory of rootless labs, until it has neither labs nor clients.

It stays outside of them, since no process can leave a user namespace, and opens sockets and starts programs there for those inside.
Runs as `python -m moorings_labs.rootless.holder DIRECTORY`, with its listening socket as standard input.
"""

import os
import select
import socket
import subprocess
import sys
import threading
from contextlib import suppress
from pathlib import Path

from moorings_core.base.file_lock import exclusive

from . import channel, delegation, namespace_set
from .namespace_set import NamespaceSet

IDLE_SECONDS = 0.25


def _serve(connection: socket.socket, held: NamespaceSet) -> None:
    with connection, suppress(OSError):  # the client has ended
        request, descriptors = channel.receive(connection)
        try:
            _answer(connection, request, descriptors, held)
        except OSError as error:
            channel.send(connection, {"error": [error.errno, error.strerror, error.filename]})


def _answer(connection: socket.socket, request: channel.Message, descriptors: list[int], held: NamespaceSet) -> None:
    match request:
        case {"socket": [family, kind]}:
            with socket.socket(family, kind) as opened:
                channel.send(connection, {}, [opened.fileno()])
        case {"command": command, "environment": environment, "directory": directory}:
            process = _start(command, environment, directory, descriptors)
            try:
                channel.send(connection, {"pid": process.pid})
            finally:
                process.wait()
            channel.send(connection, {"code": process.returncode})
        case {"join": True}:
            channel.send(connection, {"cgroup": held.cgroup and str(held.cgroup)}, held.descriptors)
            connection.recv(1)  # until the client ends


def _start(command: list[str], environment: dict[str, str], directory: str, descriptors: list[int]) -> subprocess.Popen[bytes]:
    stdin, stdout, stderr, *others = descriptors
    try:
        return subprocess.Popen(
            command, stdin=stdin, stdout=stdout, stderr=stderr, pass_fds=others, env=environment, cwd=directory, start_new_session=True
        )
    finally:
        for descriptor in descriptors:
            os.close(descriptor)


def _has_labs(labs: Path) -> bool:
    return any(labs.glob("*/state.json"))


def _retire(labs: Path) -> bool:
    """Remove the socket if nothing needs the namespaces. A client holds the lock until it has its answer."""
    try:
        if threading.active_count() > 1 or _has_labs(labs):
            return False
        with exclusive(labs, wait=False):
            (labs / channel.SOCKET).unlink()
    except BlockingIOError:
        return False
    except FileNotFoundError:
        return not _has_labs(labs)  # a directory was deleted meanwhile
    return True


def main(labs: Path, listener: socket.socket) -> None:
    """Serve clients; the first one learns why if there can be no namespaces."""
    try:
        held = namespace_set.find(labs) or namespace_set.create(labs)
    except OSError as error:
        with listener.accept()[0] as connection:
            channel.receive(connection)
            if not _has_labs(labs):
                (labs / channel.SOCKET).unlink()
            listener.close()
            channel.send(connection, {"error": [str(error)]})
        return
    while not _retire(labs):
        if select.select([listener], [], [], IDLE_SECONDS)[0]:
            threading.Thread(target=_serve, args=(listener.accept()[0], held)).start()
    if held.cgroup:
        delegation.remove(held.cgroup)


if __name__ == "__main__" and not os.fork():  # the starter may live long, and never reap it
    main(Path(sys.argv[1]), socket.socket(fileno=sys.stdin.fileno()))
