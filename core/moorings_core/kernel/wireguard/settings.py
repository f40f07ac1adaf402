"""The settings of a WireGuard device, and their text form. Pure.

Source: wireguard.com/xplatform, the configuration protocol. wireguard-go speaks it, and so does our process for the kernel's module.
"""

from dataclasses import dataclass, field
from ipaddress import ip_network
from typing import NamedTuple

from moorings_core.base.addresses import Network

KEY_BYTES = 32


class Endpoint(NamedTuple):
    """Where a peer receives its UDP packets."""

    address: str
    port: int

    def __str__(self) -> str:
        return f"[{self.address}]:{self.port}" if ":" in self.address else f"{self.address}:{self.port}"


@dataclass(frozen=True, slots=True)
class PeerSettings:
    """A peer as a device has it, or a change of one. In a change, None leaves a value as it is and `allowed` is added."""

    public_key: bytes
    allowed: frozenset[Network] = frozenset()
    endpoint: Endpoint | None = None
    keepalive: int | None = None
    """Seconds; 0 is off. Turning it on sends a packet at once, after a handshake if there is no session"""
    replaces_allowed: bool = False
    is_removed: bool = False
    last_handshake: int = field(default=0, compare=False)
    """Seconds since the epoch, 0 for never; only read"""
    received_bytes: int = field(default=0, compare=False)
    """Of authentic packets, those of handshakes included; only read"""


@dataclass(frozen=True, slots=True)
class Settings:
    """A device as it is, or a change of one. In a change, None leaves a value as it is."""

    private_key: bytes | None = field(default=None, repr=False)
    port: int | None = None
    mark: int | None = None
    peers: tuple[PeerSettings, ...] = ()


def to_text(settings: Settings) -> str:
    """Return the lines of some settings, without the empty line that ends a message."""
    private_key = settings.private_key.hex() if settings.private_key else None
    pairs: list[tuple[str, object]] = [("private_key", private_key), ("listen_port", settings.port), ("fwmark", settings.mark)]
    for peer in settings.peers:
        pairs += [
            ("public_key", peer.public_key.hex()),
            ("remove", "true" if peer.is_removed else None),
            ("endpoint", peer.endpoint),
            ("persistent_keepalive_interval", peer.keepalive),
            ("replace_allowed_ips", "true" if peer.replaces_allowed else None),
            ("last_handshake_time_sec", peer.last_handshake or None),
            ("rx_bytes", peer.received_bytes or None),
            *(("allowed_ip", network) for network in peer.allowed),
        ]
    return "".join(f"{name}={value}\n" for name, value in pairs if value is not None)


def from_text(text: str) -> Settings:
    """Return the settings in a message. Unknown lines are skipped."""
    head, *peers = f"\n{text}".split("\npublic_key=")
    values = dict(_pairs(head))
    private_key = bytes.fromhex(values["private_key"]) if "private_key" in values else None
    return Settings(private_key, _number(values.get("listen_port")), _number(values.get("fwmark")), tuple(map(_peer, peers)))


def _peer(section: str) -> PeerSettings:
    pairs = _pairs(f"public_key={section}")
    values = dict(pairs)
    address, _, port = values.get("endpoint", "").rpartition(":")
    return PeerSettings(
        public_key=bytes.fromhex(values["public_key"]),
        allowed=frozenset(ip_network(value) for name, value in pairs if name == "allowed_ip"),
        endpoint=Endpoint(address.strip("[]"), int(port)) if address else None,
        keepalive=_number(values.get("persistent_keepalive_interval")),
        replaces_allowed="replace_allowed_ips" in values,
        is_removed="remove" in values,
        last_handshake=int(values.get("last_handshake_time_sec", 0)),
        received_bytes=int(values.get("rx_bytes", 0)),
    )


def _pairs(text: str) -> list[tuple[str, str]]:
    return [(name, value) for name, _, value in (line.partition("=") for line in text.splitlines()) if value]


def _number(text: str | None) -> int | None:
    return None if text is None else int(text)
