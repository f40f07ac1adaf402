"""Secret (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/core.
"""

from __future__ import annotations

import base64
import binascii

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_private_key

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.kubernetes.apis.common_columns import count_column
from moorings_core.kubernetes.apis.core.configmap import validate_immutable, validate_keys, validate_size
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def set_defaults(obj: Object) -> None:
    """Secrets come with clear text too, which is stored encoded as the rest and never given back."""
    obj.setdefault("type", "Opaque")
    clear = obj.pop("stringData", None)
    if clear:
        encoded = {key: base64.b64encode(text.encode()).decode() for key, text in clear.items()}
        obj["data"] = {**(obj.get("data") or {}), **encoded}


def validate(obj: Object) -> list[FieldError]:
    found, size = validate_keys(obj, ("data",))
    for key, value in (obj.get("data") or {}).items():
        try:
            base64.b64decode(value or "", validate=True)
        except (binascii.Error, ValueError):
            found.append(invalid(Path("data").at(key), "<secret contents redacted>", "must be base64"))
    if obj.get("type") == "kubernetes.io/tls":
        found += [required(Path("data").at(k)) for k in ("tls.crt", "tls.key") if k not in (obj.get("data") or {})]
    return found + validate_size(size)


def validate_update(new: Object, old: Object) -> list[FieldError]:
    fixed = [] if new.get("type") == old.get("type") else [invalid("type", new.get("type"), "field is immutable")]
    return fixed + _immutable_secret(new, old)


_immutable_secret = validate_immutable("data")


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warning about a certificate that does not match its key, with Go's message where that is known."""
    if new.get("type") != "kubernetes.io/tls":
        return []
    data = new.get("data") or {}
    certificate, key = (_decoded(data.get(name)) for name in ("tls.crt", "tls.key"))
    if b"-----BEGIN" not in certificate:
        return ["tls: failed to find any PEM data in certificate input"]
    if b"-----BEGIN" not in key:
        return ["tls: failed to find any PEM data in key input"]
    try:
        public = x509.load_pem_x509_certificate(certificate).public_key()
        private = load_pem_private_key(key, None).public_key()
    except (ValueError, TypeError) as error:
        return [f"tls: {error}"]
    if type(public) is not type(private):
        return ["tls: private key type does not match public key type"]
    form = (Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return [] if public.public_bytes(*form) == private.public_bytes(*form) else ["tls: private key does not match public key"]


def _decoded(text: str | None) -> bytes:
    try:
        return base64.b64decode(text or "")
    except binascii.Error:
        return b""


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_update,
    warnings=warnings_on_write,
    columns=(NAME, field_column("Type", "type"), count_column("Data", "data"), AGE),
    update_validation="first",
)
