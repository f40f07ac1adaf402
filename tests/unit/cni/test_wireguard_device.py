"""A WireGuard device waits for the sessions with new peers only in the first two minutes of its link or key."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from moorings_cni.transports.wireguard import device
from moorings_cni.transports.wireguard.keys import NodeKey
from moorings_cni.transports.wireguard.peers import TunnelPeer
from moorings_core.kernel.rtnetlink import Link
from moorings_core.kernel.wireguard.settings import Endpoint, Settings

LINK = Link(7, "wireguard", up=True)
KEY = NodeKey(b"a" * 32, b"A" * 32, "")
ROTATED_KEY = NodeKey(b"b" * 32, b"B" * 32, "1")
PORT = 51820
PEER = TunnelPeer("n2", b"P" * 32, ("10.64.2.0/24",), (), Endpoint("192.0.2.2", PORT))


class Node:
    """A device on a virtual clock, which was given its link at the time 0. Its control records writes, and reads no peers."""

    def __init__(self, monkeypatch):
        self.seconds = 0.0
        self.control = Mock(**{"read.return_value": Settings(KEY.private, PORT)})
        self.wait_for_sessions = Mock()
        monkeypatch.setattr(device, "time", SimpleNamespace(monotonic=lambda: 1000 + self.seconds))
        monkeypatch.setattr(device.wireguard_links, "control", lambda link: nullcontext(self.control))
        monkeypatch.setattr(device.handshakes, "complete", self.wait_for_sessions)
        self.device = device.Device()
        self.device.ensure(LINK, KEY, PORT, [])


@pytest.fixture
def node(monkeypatch):
    return Node(monkeypatch)


def test_a_new_link_waits_for_a_peer_that_joins(node):
    node.seconds = 119
    node.device.change(LINK, [], [PEER])
    node.wait_for_sessions.assert_called_once_with(node.control, KEY.public, {PEER.public_key})


def test_an_established_link_adds_a_peer_without_waiting_though_it_was_just_compared(node):
    node.seconds = 121
    node.device.ensure(LINK, KEY, PORT, [])
    node.device.change(LINK, [], [PEER])
    (written,) = node.control.write.call_args.args
    assert written.peers[0].public_key == PEER.public_key
    node.wait_for_sessions.assert_not_called()


@pytest.mark.parametrize(("link", "key"), [(replace(LINK, index=8), KEY), (LINK, ROTATED_KEY)], ids=["link", "key"])
def test_another_link_or_key_is_new_again(node, link, key):
    node.seconds = 1000
    node.device.ensure(link, key, PORT, [PEER])
    node.wait_for_sessions.assert_called_once_with(node.control, key.public, {PEER.public_key})
