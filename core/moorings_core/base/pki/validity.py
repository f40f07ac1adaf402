"""Validity period of a certificate, and when it is due for renewal. Pure.

It is read from the DER directly: agents look at theirs every hour, and the package cryptography would cost each of them 5 MB.
Source: RFC 5280 sections 4.1 and 4.1.2.5; client-go's util/certificate/certificate_manager.go for the rotation deadline.
"""

import base64
import re
import zlib
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

BLOCK = re.compile(rb"-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----([^-]+)-----END")
SEQUENCE = 0x30
UTC_TIME = 0x17
WARNING = timedelta(days=30)


class Validity(NamedTuple):
    """due: after 70 to 90 % of the period, by the certificate's own bytes, so that nodes of one day do not all renew at once."""

    begin: datetime
    end: datetime
    due: datetime

    def ends_soon(self, now: datetime) -> bool:
        """Whether users are to be warned: in its last month, or in the last tenth of a short one."""
        return self.end - now < min(WARNING, (self.end - self.begin) / 10)

    def describe(self, now: datetime) -> str:
        """Return "expires on DAY" or "expired on DAY"."""
        return f"{'expires' if now < self.end else 'expired'} on {self.end:%Y-%m-%d %H:%M} UTC"


def validity(pem: bytes) -> Validity:
    """Return the validity of the first certificate in PEM text. Raises ValueError where there is none."""
    found = _fields(pem)
    return Validity(found.begin, found.end, found.begin + (found.end - found.begin) * (0.7 + 0.2 * zlib.crc32(found.der) / 2**32))


def names_as_issuer(pem: bytes, ca: bytes) -> bool:
    """Whether a certificate names the first CA of a bundle as its issuer; no signature is verified. Raises ValueError."""
    return _fields(pem).issuer == _fields(ca).subject


class _Fields(NamedTuple):
    der: bytes
    issuer: bytes
    subject: bytes
    begin: datetime
    end: datetime


def _fields(pem: bytes) -> _Fields:
    block = BLOCK.search(pem)
    if block is None:
        raise ValueError("no certificate in PEM")
    der = base64.b64decode(block[1])
    try:
        _algorithm, issuer, period, subject, *_ = _sequences(_sequences(_sequences(der)[0])[0])
        begin, end = (_time(tag, text) for tag, text in _elements(period))
    except (IndexError, ValueError) as error:
        raise ValueError("not an X.509 certificate") from error
    return _Fields(der, issuer, subject, begin, end)


def _sequences(data: bytes) -> list[bytes]:
    return [content for tag, content in _elements(data) if tag == SEQUENCE]


def _elements(data: bytes) -> Iterator[tuple[int, bytes]]:
    while data:
        tag, length, start = data[0], data[1], 2
        if length & 0x80:
            start += length & 0x7F
            length = int.from_bytes(data[2:start])
        yield tag, data[start : start + length]
        data = data[start + length :]


def _time(tag: int, text: bytes) -> datetime:
    digits = text.decode()
    if tag == UTC_TIME:
        digits = ("20" if digits < "50" else "19") + digits
    return datetime.fromisoformat(f"{digits[:8]}T{digits[8:14]}").replace(tzinfo=UTC)
