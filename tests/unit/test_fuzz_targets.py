"""The targets of `make fuzz` work, and the inputs that have failed them get the right answer."""

import hmac
import importlib
import struct

import pytest

from moorings_cloud.metal import heartbeat
from moorings_core.base.scheme import protobuf_decoding
from moorings_core.base.scheme.protobuf_encoding import encode
from moorings_core.volumes.copier.wire import LENGTHS, Channel
from moorings_proxy.dns import upstream_answers, wire
from tests.fuzz import TARGETS, copier

QUESTION = b"\1a\0\0\1\0\1"


@pytest.mark.parametrize("name", TARGETS)
def test_a_target_passes_its_seeds_and_their_halves(name):
    target = importlib.import_module(f"tests.fuzz.{name}")
    seeds = list(target.seeds())
    assert seeds
    for seed in seeds:
        target.check(seed)
        target.check(seed[: len(seed) // 2])


def test_a_protobuf_number_is_cut_to_64_bits():
    body = encode({"apiVersion": "v1", "kind": "Pod", "metadata": {"generation": -1}})
    longer = body.replace(b"\xff\x01", b"\xff\x7f")
    assert longer != body
    assert protobuf_decoding.decode(longer)["metadata"]["generation"] == -1


def test_a_protobuf_double_must_be_finite():
    spec = {"versions": [{"schema": {"openAPIV3Schema": {"maximum": float("inf")}}}]}
    with pytest.raises(protobuf_decoding.ProtobufError, match="no number inf"):
        protobuf_decoding.decode(encode({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": spec}))


@pytest.mark.parametrize("text", [b"1", b"[]", b'"ab"', b"[[]]", pytest.param(b"[" * 100_000, id="deep")])
def test_a_copiers_message_must_be_a_call(text):
    with pytest.raises(ValueError, match="a message is"):
        Channel(copier.Socket(LENGTHS.pack(len(text), 0) + text)).receive()


@pytest.mark.parametrize(("name", "node"), [(b"ab", "ab"), (b"a", None), (b"a\xff", None)])
def test_a_heartbeat_needs_a_whole_name(name, node):
    body = heartbeat.HEAD.pack(heartbeat.VERSION, 1, 1, 1, 0, 1, 2) + name
    beat = heartbeat.decode(hmac.digest(b"key", body, "sha256")[: heartbeat.DIGEST_BYTES] + body, b"key")
    assert (beat and beat.node) == node


def test_a_dns_answer_with_opt_in_the_wrong_section_is_refused():
    with pytest.raises(wire.WireError, match="OPT outside"):
        upstream_answers.read(struct.pack(">6H", 1, wire.QR, 1, 1, 0, 0) + QUESTION + wire.pack_opt())


def test_a_dns_name_has_a_limited_number_of_pointers():
    message = bytes(14) + b"".join(struct.pack(">H", 0xC000 | offset) for offset in range(12, 2000, 2))
    assert wire.read_name(message, 200) == ("", 202)
    with pytest.raises(wire.WireError, match="too many pointers"):
        wire.read_name(message, len(message) - 2)


def test_the_longest_dns_name_is_read():
    name = ".".join("a" * 127)
    assert wire.read_name(bytes(12) + wire.pack_name(name), 12) == (name, 12 + 255)
