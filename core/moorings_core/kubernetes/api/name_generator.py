"""Uids, and names of objects with metadata.generateName: the prefix and five random characters. Source: apiserver pkg/storage/names."""

import random

LETTERS = "bcdfghjklmnpqrstvwxz2456789"
MAX_PREFIX = 58
RANDOM_LENGTH = 5


def generate_name(prefix: str) -> str:
    """Return a name; a prefix that leaves no room for the random part is cut."""
    return prefix[:MAX_PREFIX] + "".join(random.choices(LETTERS, k=RANDOM_LENGTH))


def new_uid() -> str:
    """A UUID of version 4 (RFC 9562); it must be new, not secret, so it needs no system call. The class UUID would be 2 % of a create."""
    digits = f"{random.getrandbits(128) & ~(0xF << 76 | 0x3 << 62) | 0x4 << 76 | 0x2 << 62:032x}"
    return f"{digits[:8]}-{digits[8:12]}-{digits[12:16]}-{digits[16:20]}-{digits[20:]}"
