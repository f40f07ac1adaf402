"""Packets described by bytes at fixed offsets, as a classic BPF program and as nft text. Source: networking/filter.rst; nft(8)."""

from collections.abc import Iterable
from typing import NamedTuple

from .packet_filter import JUMP_IF_EQUAL, LOAD_WORD, NOTHING, RETURN, SKF_AD_OFF, assemble

LOAD = {1: 0x30, 2: 0x28, 4: LOAD_WORD}
SKF_AD_PROTOCOL = SKF_AD_OFF
SKF_NET_OFF = -0x100000


class Field(NamedTuple):
    """1, 2 or 4 bytes at an offset from the IP header."""

    offset: int
    value: bytes
    is_equal: bool = True


class Pattern(NamedTuple):
    """Matches the packets of an EtherType that have all the fields."""

    ethertype: int
    fields: tuple[Field, ...]

    def as_nft(self) -> str:
        """Return the matches of a rule."""
        tests = (
            f"@nh,{offset * 8},{len(value) * 8} {'==' if is_equal else '!='} 0x{value.hex()}" for offset, value, is_equal in self.fields
        )
        return f"meta protocol {self.ethertype} {' '.join(tests)}"


def as_bpf(patterns: Iterable[Pattern], length: int) -> bytes:
    """Return a program that keeps `length` bytes of the packets that match any pattern."""
    code: list[tuple[int, int, int, int]] = []
    for pattern in sorted(patterns, key=lambda pattern: max(pattern.fields)):  # a load beyond the packet ends the whole program
        tests = [Field(SKF_AD_PROTOCOL, pattern.ethertype.to_bytes(2))]
        tests += [field._replace(offset=SKF_NET_OFF + field.offset) for field in pattern.fields]
        for position, test in enumerate(tests):
            to_next_pattern = 2 * (len(tests) - position) - 1
            jumps = (0, to_next_pattern) if test.is_equal else (to_next_pattern, 0)
            code += [(LOAD[len(test.value)], 0, 0, test.offset & 0xFFFFFFFF), (JUMP_IF_EQUAL, *jumps, int.from_bytes(test.value))]
        code.append((RETURN, 0, 0, length))
    return assemble(code) + NOTHING
