"""Addresses in objects."""

from __future__ import annotations

import pytest

from moorings_core.base.addresses import is_ip, parse_address


@pytest.mark.parametrize("text", ["fe80::1%eth0", "2001:db8::1%x; }", "192.0.2", ""])
def test_what_is_no_address(text):
    """A zone can be any text, which would become part of a rule."""
    assert not is_ip(text)
    assert parse_address(text) is None


def test_what_is_one():
    assert is_ip("192.0.2.1")
    assert is_ip("fe80::1")
