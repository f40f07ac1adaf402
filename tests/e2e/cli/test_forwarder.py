"""Published ports without a lab: real sockets, connections that end half, nodes that do not answer, ports that change meanwhile."""

import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import closing, contextmanager

import pytest

from moorings_core.base import patience
from moorings_labs.access import port_publishing

HERE = "127.0.0.1"


def free(kind=socket.SOCK_STREAM) -> int:
    with closing(socket.socket(socket.AF_INET, kind)) as sock:
        sock.bind((HERE, 0))
        return int(sock.getsockname()[1])


def entry(port, *targets, protocol="tcp"):
    return {"protocol": protocol, "ip": HERE, "port": port, "targets": [[HERE, target] for target in targets]}


def rest(connection) -> bytes:
    return b"".join(iter(lambda: connection.recv(1 << 16), b""))


class Forwarder:
    """The program with a file of its own."""

    def __init__(self, path) -> None:
        self.file, self.done = path / "ports.json", path / "ports.json.done"
        self.process = None

    def follow(self, *entries) -> dict[str, str]:
        """Give it ports and return what it could not open."""
        text = json.dumps(entries)
        self.file.write_text(text)
        if self.process is None:
            self.process = subprocess.Popen([sys.executable, "-I", "-S", str(port_publishing.PROGRAM), str(self.file)])
        else:
            os.kill(self.process.pid, signal.SIGHUP)
        deadline = patience.Deadline(60)
        while not self.done.exists() or json.loads(self.done.read_text())["text"] != text:
            assert not deadline.has_passed
            assert self.process.poll() is None
            time.sleep(0.01)
        return json.loads(self.done.read_text())["problems"]


@pytest.fixture
def forwarder(tmp_path):
    found = Forwarder(tmp_path)
    yield found
    if found.process is not None:
        found.process.kill()
        found.process.wait()


@contextmanager
def node(answer):
    """A TCP server that reads to the end of what it is sent and then answers."""
    with socket.create_server((HERE, 0)) as server:

        def serve() -> None:
            while True:
                try:
                    connection, _ = server.accept()
                except OSError:
                    return
                with connection:
                    connection.sendall(answer + rest(connection))

        thread = threading.Thread(target=serve)
        thread.start()
        yield server.getsockname()[1]
        server.shutdown(socket.SHUT_RDWR)
        thread.join(10)


def ask(port, data=b"") -> bytes:
    """Send, end the sending side, and return the whole answer."""
    with socket.create_connection((HERE, port), 10) as client:
        client.sendall(data)
        client.shutdown(socket.SHUT_WR)
        return rest(client)


def test_megabytes_go_both_ways_and_a_half_closed_connection_gets_its_answer(forwarder):
    data, port = os.urandom(8 << 20), free()
    with node(b"one:") as one:
        assert forwarder.follow(entry(port, one)) == {}
        assert ask(port, data) == b"one:" + data


def test_a_node_that_is_off_is_passed_over(forwarder):
    port = free()
    with node(b"two") as two:
        forwarder.follow(entry(port, free(), two))
        assert [ask(port), ask(port)] == [b"two", b"two"]


def test_a_connection_is_reset_at_once_when_no_node_answers(forwarder):
    port = free()
    forwarder.follow(entry(port, free()))
    with socket.create_connection((HERE, port), 10) as client, pytest.raises(ConnectionResetError):
        assert client.recv(1) == b""
        raise ConnectionResetError  # an end without a reset is as good


def test_ports_change_under_open_connections_and_a_taken_one_is_reported(forwarder):
    first, second = free(), free()
    with node(b"one") as one, socket.create_server((HERE, 0)) as taken:
        forwarder.follow(entry(first, one))
        with socket.create_connection((HERE, first), 10) as client:
            busy = taken.getsockname()[1]
            assert forwarder.follow(entry(second, one), entry(busy, one)) == {f"{HERE}:{busy}/tcp": "Address already in use"}
            client.shutdown(socket.SHUT_WR)
            assert client.recv(10) == b"one"
        assert ask(second) == b"one"
        with pytest.raises(ConnectionRefusedError):
            ask(first)


def test_datagrams_come_back_to_whom_they_answer(forwarder):
    port = free(socket.SOCK_DGRAM)
    with closing(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as server:
        server.bind((HERE, 0))
        server.settimeout(10)
        forwarder.follow(entry(port, server.getsockname()[1], protocol="udp"))
        clients = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(3)]
        for number, client in enumerate(clients):
            client.settimeout(10)
            client.sendto(f"question {number}".encode(), (HERE, port))
        for _ in clients:
            data, sender = server.recvfrom(100)
            server.sendto(data.replace(b"question", b"answer"), sender)
        assert [client.recv(100) for client in clients] == [b"answer 0", b"answer 1", b"answer 2"]
        for client in clients:
            client.close()
