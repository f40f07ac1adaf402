"""Header compression, judged by the package `hpack`."""

import hpack as theirs
import pytest
from hpack.table import HeaderTable
from hypothesis import given, settings
from hypothesis import strategies as st

from moorings_core.http.http2 import hpack
from moorings_core.http.http2.frames import ProtocolError

NAMES = st.sampled_from([b":path", b"accept", b"a"]) | st.binary(min_size=1, max_size=20)
FIELDS = st.lists(st.tuples(NAMES, st.sampled_from([b"", b"/", b"x" * 127, b"y" * 1200]) | st.binary(max_size=40)), max_size=6)


def as_text(fields):
    return [(name.decode("latin-1"), value.decode("latin-1")) for name, value in fields]


def test_the_static_table_and_the_code_of_every_byte_are_the_standards():
    assert list(hpack.STATIC_TABLE) == as_text(HeaderTable.STATIC_TABLE)
    for value in (bytes(range(256)), *(bytes([byte]) for byte in range(256))):
        assert hpack.Decoder().decode(theirs.Encoder().encode([(b"a", value)], huffman=True)) == [("a", value.decode("latin-1"))]


@pytest.mark.slow
@given(st.lists(st.tuples(FIELDS, st.booleans(), st.sampled_from([4096, 4096, 100, 0])), max_size=6))
def test_blocks_of_another_encoder_are_decoded(blocks):
    encoder, decoder = theirs.Encoder(), hpack.Decoder()
    for fields, huffman, table_size in blocks:
        if table_size != encoder.header_table_size:
            encoder.header_table_size = table_size
        for _ in range(2):
            assert decoder.decode(encoder.encode(fields, huffman=huffman)) == as_text(fields)


@settings(max_examples=30)
@given(FIELDS)
def test_another_decoder_reads_our_blocks(fields):
    assert theirs.Decoder().decode(hpack.encode(as_text(fields)), raw=True) == fields


@given(st.binary(max_size=12))
def test_any_bytes_are_decoded_as_the_other_decoder_does_or_refused(data):
    try:
        found = hpack.Decoder().decode(data)
    except ProtocolError:
        return
    assert found == as_text(theirs.Decoder().decode(data, raw=True))


@pytest.mark.parametrize(
    ("block", "reason"),
    [
        (b"\x80", "no entry 0"),
        (b"\xbe", "no entry 62"),
        (b"\x40\x01a\x01b\x20", "not at the start"),
        (b"\x3f\xe2\x1f", "larger than 4096"),
        (b"\x01\x05abc", "cut short"),
        (b"\xff\xff\xff\xff\xff\xff\x01", "too large"),
        (b"\x01\x81\x00", "invalid Huffman"),
        (b"\x01\x82\x07\xff", "invalid Huffman"),
        (b"\x01\x84\xff\xff\xff\xff", "invalid Huffman"),
        (b"\x41\x7e" + b"x" * 126 + b"\xbe" * 200, "headers are larger"),
    ],
    ids=range(10),
)
def test_invalid_blocks_are_refused(block, reason):
    with pytest.raises(ProtocolError) as refused:
        hpack.Decoder().decode(block)
    assert reason in str(refused.value)
