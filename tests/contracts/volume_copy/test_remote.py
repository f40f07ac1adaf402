"""A copy to another node's receiver, over TLS on loopback."""

import os
import socket
import threading
from contextlib import closing, suppress

import pytest

from moorings_core.base.limits import MAX_MOVER_HANDSHAKES
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.volumes.copier.errors import CopyFailed, CopyInterrupted
from moorings_core.volumes.copier.receiver import Receiver
from moorings_core.volumes.copier.remote import RemoteTarget
from moorings_core.volumes.copier.rounds import Copy
from moorings_core.volumes.copier.wire import Certificates
from tests.support.loop_filesystems import described

from .test_trees import fill


@pytest.fixture
def connect(tmp_path, target):
    """A function that connects to the receiver of node b, which expects node a."""
    authority = Authority.load_or_create(tmp_path / "pki", "test")

    def certificates(node):
        files = NodeCredentials(tmp_path / node)
        files.issue(authority, "test", "https://127.0.0.1", node, [])
        return Certificates(str(files.certificate), str(files.key), str(files.authority))

    def serve():
        with suppress(OSError):
            Receiver(str(target), "a", certificates("b")).serve(listener)

    def to_receiver(own="a", expected="b"):
        return RemoteTarget("127.0.0.1", to_receiver.port, expected, certificates(own))

    with socket.create_server(("127.0.0.1", 0)) as listener:
        to_receiver.port = listener.getsockname()[1]
        thread = threading.Thread(target=serve)
        thread.start()
        yield to_receiver
        listener.shutdown(socket.SHUT_RDWR)
        thread.join()


def test_a_tree_arrives_whole_and_a_new_connection_takes_over_from_one_that_hangs(source, target, connect):
    fill(source)
    (source / "sparse").unlink()
    with closing(Copy(connect())) as first:
        first.round(str(source))
        (source / "later").write_bytes(os.urandom(5000))
        with closing(Copy(connect())) as second:
            assert second.round(str(source), is_final=True).written == 5000
        with pytest.raises(CopyInterrupted):
            first.round(str(source))
    assert described(target) == described(source)


def test_only_the_two_nodes_of_a_move_speak_to_each_other(connect):
    with pytest.raises(CopyInterrupted, match="does not belong to node c"):
        connect(expected="c")
    with closing(connect(own="c")) as other, pytest.raises(CopyInterrupted):
        other.room()


def test_silent_connections_keep_no_mover_out(connect):
    silent = [socket.create_connection(("127.0.0.1", connect.port)) for _ in range(3 * MAX_MOVER_HANDSHAKES)]
    with closing(connect()) as remote:
        assert remote.room() > 0
    for each in silent:
        each.close()


@pytest.mark.parametrize("path", ["../escaped", "./..", "./up/escaped", "{outside}/escaped"])
@pytest.mark.security(16)
def test_no_path_leads_out_of_the_target(tmp_path, target, connect, path):
    (target / "up").symlink_to(tmp_path)
    before = tmp_path.stat().st_mode
    with closing(connect()) as remote:
        remote.make(path.format(outside=tmp_path), 0o100000, 0, "")
        remote.set_attributes(path.format(outside=tmp_path), (0, 0), 0o777, (0, 0), {})
        with pytest.raises(CopyFailed):
            remote.sync()
    assert not (tmp_path / "escaped").exists()
    assert tmp_path.stat().st_mode == before
