"""The node's private key. It is made on the node and kept in one file there; only the public key leaves it."""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from dataclasses import dataclass, field
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.log import get_logger
from moorings_core.kernel.wireguard.settings import KEY_BYTES
from moorings_core.ports.network import NetworkError

log = get_logger(__name__)
FILE = "cni/wireguard-key.json"
"""Below the node's root directory"""
VERSION = 1


@dataclass(frozen=True, slots=True)
class NodeKey:
    """rotation: the request that this key was made for, so that each request is followed once."""

    private: bytes = field(repr=False)
    public: bytes
    rotation: str


def decode(text: str) -> bytes | None:
    """Return a key from base64; None if the text is no key."""
    try:
        key = b64decode(text, validate=True)
    except ValueError:
        return None
    return key if len(key) == KEY_BYTES and any(key) else None


def encode(key: bytes) -> str:
    """Return a key as `wg` shows it."""
    return b64encode(key).decode()


def ensure(path: Path, node: str, rotation: str) -> NodeKey:
    """Return the node's key, which is durable by then. A new request for rotation replaces it. Blocks. Raises NetworkError, OSError."""
    key = _load(path, node)
    if key is None or rotation not in ("", key.rotation):
        key = _pair(None, rotation)
        record = {"version": VERSION, "node": node, "privateKey": encode(key.private), "rotation": rotation}
        atomic_files.write(path, json.dumps(record).encode())
        log.info("wireguard key created", public_key=encode(key.public))
    return key


def _load(path: Path, node: str) -> NodeKey | None:
    """A damaged file is replaced, as peers follow any new key. So is that of another node, which comes with a cloned disk."""
    try:
        record = json.loads(path.read_bytes())
        if record["version"] > VERSION:
            raise NetworkError(f"{path} was written by a later release: upgrade this node, or delete the file to get a new key")
        private = decode(record["privateKey"])
        return _pair(private, str(record["rotation"])) if private and record["node"] == node else None
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError):
        log.warning("wireguard key file is damaged, replacing it", path=path)
        return None


def _pair(private: bytes | None, rotation: str) -> NodeKey:
    """None: a new key. It is clamped as devices clamp it, so that it reads back the same. Source: RFC 7748, section 5."""
    from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey  # here: other transports don't need it

    raw = private or X25519PrivateKey.generate().private_bytes_raw()
    clamped = bytes([raw[0] & 248, *raw[1:31], raw[31] & 127 | 64])
    return NodeKey(clamped, X25519PrivateKey.from_private_bytes(clamped).public_key().public_bytes_raw(), rotation)
