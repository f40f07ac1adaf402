"""Rotation of the cluster's CA, the front proxy's CA and the key of service account tokens: its phases, and its record.

    trust    everybody trusts the new keys beside the old ones
    sign     the new keys sign tokens and clients' certificates; here users restart pods and copy kubeconfigs
    serve    servers and nodes show certificates of the new CA
    retire   the old keys are no longer trusted

No phase begins before all have reached the one before, so no request fails. The record goes from server to server in a Secret, encrypted
and authenticated by the keys for data at rest: the right to read or write Secrets gives neither the keys nor a say in them.
Source: "Manual Rotation of CA Certificates" in upstream's documentation.
"""

from __future__ import annotations

import base64
import json
import secrets
from dataclasses import asdict, dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric import ec

from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object

from .authority import Authority, Certificate, key_pem
from .encryption_keys import Keyring
from .trust_bundle import PHASES, RETIRE, SERVE, TRUST, certificates_of

FILE = "ca-rotation.json"
NAMESPACE = "kube-system"
SECRET = "moorings-ca-rotation"
NONCE_BYTES = 12


class BadRecord(MooringsError):
    """The record of a rotation can't be read."""


@dataclass(frozen=True, slots=True)
class Keys:
    """One generation, in PEM."""

    ca: str
    ca_key: str
    front_proxy: str
    front_proxy_key: str
    token_key: str

    @classmethod
    def read(cls, pki: Path) -> Keys:
        """Return those of a server. Blocks. Raises OSError."""
        ca, *rest = ((pki / name).read_text() for name in ("ca.crt", "ca.key", "front-proxy/ca.crt", "front-proxy/ca.key", "sa.key"))
        return cls(certificates_of(ca.encode())[0].decode(), *rest)

    @classmethod
    def create(cls, now: datetime) -> Keys:
        """Return new ones. The CAs have names of their own: by these TLS finds an issuer, and connections of the old CA are found."""
        suffix = f"{now:%Y%m%d}-{secrets.token_hex(4)}"
        ca, proxy = (Authority.create(f"{name}-{suffix}").certificate for name in ("moorings", "front-proxy"))
        token_key = key_pem(ec.generate_private_key(ec.SECP256R1()))
        return cls(*(pem.decode() for pem in (ca.cert_pem, ca.key_pem, proxy.cert_pem, proxy.key_pem, token_key)))

    def authority(self, former: bytes = b"") -> Authority:
        """Return the CA."""
        return Authority(Certificate(self.ca.encode(), self.ca_key.encode()), former)


@dataclass(frozen=True, slots=True)
class Rotation:
    """serial: rises with each phase of each rotation. since: when the phase began. others: further CAs in ca.crt, which stay."""

    serial: int
    phase: str
    since: str
    old: Keys
    new: Keys
    others: str = ""

    def next(self, now: datetime) -> Rotation:
        """Return the next phase. The last has none of the old private keys."""
        phase = PHASES[PHASES.index(self.phase) + 1]
        old = Keys(self.old.ca, "", "", "", "") if phase == RETIRE else self.old
        return replace(self, serial=self.serial + 1, phase=phase, since=now.isoformat(), old=old)

    @property
    def signing(self) -> tuple[Keys, ...]:
        """The trusted generations; the first signs tokens and requests."""
        return (self.old, self.new) if self.phase == TRUST else (self.new,) if self.phase == RETIRE else (self.new, self.old)

    @property
    def serving(self) -> tuple[Keys, ...]:
        """The same; the first has issued what servers show."""
        return self.signing if self.phase in (SERVE, RETIRE) else (self.old, self.new)

    def bundle(self, generations: tuple[Keys, ...]) -> bytes:
        """Return the trusted CAs in the order of `signing` or `serving`."""
        return "".join([*(each.ca for each in generations), self.others]).encode()

    def dumps(self) -> bytes:
        """Return the record as JSON."""
        return json.dumps(asdict(self), indent=1).encode()


def begin(pki: Path, serial: int, now: datetime) -> Rotation:
    """Return the first phase of a new rotation. Blocks. Raises OSError."""
    others = b"".join(certificates_of((pki / "ca.crt").read_bytes())[1:]).decode()
    return Rotation(serial, TRUST, now.isoformat(), Keys.read(pki), Keys.create(now), others)


def load(pki: Path) -> Rotation | None:
    """Return the phase that a server has reached, None before the first rotation. Blocks. Raises BadRecord, OSError."""
    file = pki / FILE
    try:
        return _parse(file.read_bytes()) if file.exists() else None
    except (ValueError, LookupError, TypeError) as error:
        raise BadRecord(f"{file} can't be read ({error!r}): restore it from a backup, or copy another server's") from None


def seal(rotation: Rotation, keyring: Keyring) -> Object:
    """Return the Secret with a record."""
    nonce = secrets.token_bytes(NONCE_BYTES)
    record = nonce + keyring.keys[keyring.current].encrypt(nonce, rotation.dumps(), SECRET.encode())
    data = {"serial": b"%d" % rotation.serial, "key": keyring.current.encode(), "record": record}
    return {"metadata": {"name": SECRET, "namespace": NAMESPACE}, "data": {k: base64.b64encode(v).decode() for k, v in data.items()}}


def newer(secret: Object | None, known: Rotation | None, keyring: Keyring) -> Rotation | None:
    """Return the record of a Secret if it is newer than the known one. Raises BadRecord."""
    serial = known.serial if known else 0
    try:
        data = {name: base64.b64decode(value) for name, value in (secret or {}).get("data", {}).items()}
        if int(data.get("serial", 0)) <= serial:
            return None
        nonce, record = data["record"][:NONCE_BYTES], data["record"][NONCE_BYTES:]
        found = _parse(keyring.keys[data["key"].decode()].decrypt(nonce, record, SECRET.encode()))
    except (ValueError, LookupError, TypeError, InvalidTag):
        problem = f"the Secret {NAMESPACE}/{SECRET} is not encrypted by a key of {keyring.path}"
        raise BadRecord(f"{problem}: give all servers the same file, or delete the Secret if no server has written it") from None
    return found if found.serial > serial else None


def _parse(text: bytes) -> Rotation:
    found: dict[str, Any] = json.loads(text)
    return Rotation(**{**found, "old": Keys(**found["old"]), "new": Keys(**found["new"])})
