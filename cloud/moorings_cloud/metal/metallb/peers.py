"""BGPPeer and BFDProfile objects as BGP sessions. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from moorings_cloud.metal.bgp import Neighbor
from moorings_core.base.addresses import parse_address
from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.base.values.durations import parse_duration
from moorings_core.network.bird.sessions import parse_config
from moorings_core.ports.objects import Object, labels_of

BGP_PORT = 179
HOLD_SECONDS = 90
BFD_MILLISECONDS = 300
"""MetalLB's defaults"""
MAX_PASSWORD_BYTES = 80
"""Source: linux/tcp.h, TCP_MD5SIG_MAXKEYLEN"""


@dataclass(frozen=True, slots=True)
class Selectors:
    """A list of label selectors, of which one has to match. An empty list matches everything."""

    selectors: tuple[LabelSelector, ...] = ()

    @classmethod
    def parse(cls, spec: Object, field: str) -> Selectors:
        """Read a field of a spec. Raises ValueError."""
        try:
            return cls(tuple(map(from_label_selector, spec.get(field) or ())))
        except ValueError as error:
            raise ValueError(f"spec.{field}: {error}") from error

    def match(self, obj: Object) -> bool:
        """Whether an object is selected."""
        labels = labels_of(obj)
        return not self.selectors or any(selector.matches(labels) for selector in self.selectors)


@dataclass(frozen=True, slots=True)
class Peer:
    """A BGPPeer. source: the node address that the session has to come from, "" for any. secret: the name in `passwordSecret`."""

    neighbor: Neighbor
    nodes: Selectors
    source: str
    secret: str

    def is_for(self, node: Object, addresses: Sequence[str]) -> bool:
        """Whether a node with these InternalIPs has the session. It comes from the first one of the router's family."""
        router = self.neighbor.config.routers[0].address
        local = next((address for address in addresses if (":" in address) == (":" in router)), "")
        return bool(local) and self.source in ("", local) and self.nodes.match(node)


def parse_peer(spec: Object, bfd_intervals: Mapping[str, int], passwords: Mapping[str, str]) -> Peer:
    """Read a BGPPeer; bfd_intervals: of the usable profiles; passwords: by Secret. Raises ValueError, NetworkError."""
    for field in ("myASN", "peerASN", "peerAddress"):
        if not spec.get(field):
            raise ValueError(f"spec.{field} is required")
    if spec.get("peerPort", BGP_PORT) != BGP_PORT:
        raise ValueError(f"spec.peerPort: only {BGP_PORT} is supported")
    profile = spec.get("bfdProfile", "")
    if profile and profile not in bfd_intervals:
        raise ValueError(f"spec.bfdProfile: there is no usable BFDProfile {profile}")
    secret = (spec.get("passwordSecret") or {}).get("name", "")
    address = _address(spec, "peerAddress")
    router = {
        "address": address,
        "asn": spec["peerASN"],
        "password": _password(spec, secret, passwords),
        "hold": int(parse_duration(spec.get("holdTime") or "0")) or HOLD_SECONDS,
        "bfd": bfd_intervals.get(profile, False),
    }
    if spec["myASN"] != spec["peerASN"]:
        router["ebgpMultihop"] = bool(spec.get("ebgpMultiHop"))
    config = parse_config("spec", {"asn": spec["myASN"], "peers": [router]})
    assert config is not None
    versions = ("4", "6") if spec.get("dualStackAddressFamily") else ("6" if ":" in address else "4",)
    return Peer(Neighbor(config, versions), Selectors.parse(spec, "nodeSelectors"), _address(spec, "sourceAddress"), secret)


def bfd_interval(spec: Object) -> int:
    """Return the milliseconds between the packets of a BFDProfile: sessions have one interval for both directions."""
    return int(max(spec.get("receiveInterval", BFD_MILLISECONDS), spec.get("transmitInterval", BFD_MILLISECONDS)))


def _password(spec: Object, secret: str, passwords: Mapping[str, str]) -> str:
    field = "password"
    password: str = spec.get(field, "")
    if any((spec.get("passwordSecret") or {}).values()):
        if password:
            raise ValueError("spec.password can't be combined with spec.passwordSecret")
        field = "passwordSecret"
        if not (password := passwords.get(secret, "")):
            raise ValueError(
                f"spec.{field}: the peer's namespace has no Secret {secret!r} of type kubernetes.io/basic-auth with a password"
            )
    if not password.isprintable() or len(password.encode()) > MAX_PASSWORD_BYTES:
        raise ValueError(f"spec.{field}: expected at most {MAX_PASSWORD_BYTES} bytes of printable text")
    return password


def _address(spec: Object, field: str) -> str:
    text = spec.get(field, "")
    if text and parse_address(text) is None:
        raise ValueError(f"spec.{field}: {text!r} is not an IP address")
    return str(parse_address(text) or "")
