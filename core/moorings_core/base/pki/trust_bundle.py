"""Trust bundles: the CAs that a node trusts, as the ConfigMap kube-system/moorings has them during and after a rotation. Pure.

That ConfigMap is guarded as the cluster file is; kube-root-ca.crt could be changed by anybody who writes ConfigMaps.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from moorings_core.ports.objects import Object

TRUST = "trust"
SIGN = "sign"
SERVE = "serve"
RETIRE = "retire"
PHASES = (TRUST, SIGN, SERVE, RETIRE)
REACHED = "moorings.dev/ca-rotation"
"""The annotation of a Node: the serial number of the phase that it has reached"""
BUNDLE_KEY = "ca.crt"
PHASE_KEY = "ca-rotation"
_CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")


class TrustBundle(NamedTuple):
    """pem: the first CA has issued what servers show."""

    serial: int
    phase: str
    pem: bytes

    @classmethod
    def of(cls, config_map: Object | None) -> TrustBundle | None:
        """Return that of the ConfigMap, None where it has none that can be used."""
        data = (config_map or {}).get("data") or {}
        serial, _, phase = data.get(PHASE_KEY, "").partition(" ")
        pem = data.get(BUNDLE_KEY, "").encode()
        return cls(int(serial), phase, pem) if serial.isdecimal() and phase in PHASES and certificates_of(pem) else None

    def as_data(self) -> dict[str, str]:
        """Return the ConfigMap's entries."""
        return {BUNDLE_KEY: self.pem.decode(), PHASE_KEY: f"{self.serial} {self.phase}"}


def certificates_of(bundle: bytes) -> list[bytes]:
    """Return the certificates of a bundle in PEM."""
    return [found + b"\n" for found in _CERTIFICATE.findall(bundle)]
