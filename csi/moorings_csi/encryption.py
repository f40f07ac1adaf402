"""The settings of encrypted volumes: parameters of the cluster file and of StorageClasses, and the passphrase in CSI secrets. Pure."""

from collections.abc import Mapping

from moorings_core.config import parameter_types
from moorings_core.ports.parameters import Parameter, SecretUse

from .errors import InvalidRequest

ENCRYPTED = "encrypted"
KEY_DERIVATION = "keyDerivation"
PASSPHRASE = "encryptionPassphrase"
CLASS_PARAMETERS = (ENCRYPTED, KEY_DERIVATION)
DERIVATIONS = {
    "argon2id": ("--pbkdf", "argon2id", "--pbkdf-force-iterations", "4", "--pbkdf-memory", "65536", "--pbkdf-parallel", "4"),
    "minimal": ("--pbkdf", "pbkdf2", "--pbkdf-force-iterations", "1000"),
}
"""Options of cryptsetup. argon2id is RFC 9106's second choice with cryptsetup's least iterations; the default would take up to 1 GiB."""
HEADER = 16 << 20
"""Bytes at the start of the backing device that LUKS2 takes"""


def declared_parameters(switch: str = ENCRYPTED) -> tuple[Parameter, ...]:
    """Return the parameters of a backend that can encrypt. switch: the name of the one that turns it on."""
    return (
        Parameter(
            switch, parameter_types.TRUE_OR_FALSE, "volumes are encrypted with LUKS2", "false", parameter_types.word_flag, in_class=True
        ),
        Parameter(
            "encryptionSecret",
            "NAMESPACE/NAME",
            f"the Secret with the key {PASSPHRASE}",
            "kube-system/volume-encryption",
            parameter_types.secret_name,
            secret=SecretUse(("provisioner", "node-stage"), (PASSPHRASE,), only_if=switch),
        ),
        Parameter(
            KEY_DERIVATION,
            " or ".join(DERIVATIONS),
            "minimal opens volumes faster, and is safe only with a random passphrase of at least 128 bits",
            "argon2id",
            parameter_types.one_of(*DERIVATIONS),
            in_class=True,
        ),
    )


def requested(parameters: Mapping[str, str], switch: str = ENCRYPTED) -> str:
    """Return the key derivation of a StorageClass' volumes, or "" if they are not encrypted. Raises InvalidRequest."""
    value = parameters.get(switch, "false")
    derivation = parameters.get(KEY_DERIVATION, "argon2id")
    if value.lower() not in ("true", "false"):
        raise InvalidRequest(f"parameter {switch} is {value!r}; expected true or false")
    if derivation not in DERIVATIONS:
        raise InvalidRequest(f"parameter {KEY_DERIVATION} is {derivation!r}; expected {' or '.join(DERIVATIONS)}")
    return derivation if value.lower() == "true" else ""


def passphrase(secrets: Mapping[str, str]) -> str:
    """Return the passphrase without the byte order mark and line end that an editor adds. Raises InvalidRequest."""
    text = secrets.get(PASSPHRASE, "").removeprefix("\ufeff").rstrip("\r\n")
    if text:
        return text
    if secrets:
        raise InvalidRequest(f"the Secret of this encrypted volume has no key {PASSPHRASE}, or its value is empty")
    raise InvalidRequest(
        f"an encrypted volume needs a Secret with the key {PASSPHRASE}, named by the StorageClass' parameters "
        "csi.storage.k8s.io/node-stage-secret-name and csi.storage.k8s.io/node-stage-secret-namespace"
    )
