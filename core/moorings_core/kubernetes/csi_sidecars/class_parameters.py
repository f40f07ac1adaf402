"""StorageClass parameters for the provisioner itself (csi.storage.k8s.io/...); all others are for the driver. Pure.

Source: external-provisioner, prepareProvision and removePrefixedParameters.
"""

from collections.abc import Mapping

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.suggestions import nearest

PREFIX = csi_secrets.PREFIX
FS_TYPE = f"{PREFIX}fstype"
EXTRA_METADATA = f"{PREFIX}extra-create-metadata"
_KINDS = (csi_secrets.PROVISIONER, "controller-modify", *csi_secrets.OF_VOLUMES)
_SECRETS = (f"{PREFIX}{kind}-secret-{part}" for kind in _KINDS for part in ("name", "namespace"))
KNOWN = (FS_TYPE, EXTRA_METADATA, f"{PREFIX}secret-name", f"{PREFIX}secret-namespace", *_SECRETS)


def fs_type_of(parameters: Mapping[str, str]) -> str:
    """Return the file system that a class asks for, by the prefixed name or the old one in any case; "" leaves it to the driver."""
    return next((value for name, value in parameters.items() if name == FS_TYPE or name.lower() == "fstype"), "")


def for_driver(parameters: Mapping[str, str]) -> dict[str, str]:
    """Return the parameters that the driver gets."""
    return {name: value for name, value in parameters.items() if not name.startswith(PREFIX)}


def check(parameters: Mapping[str, str]) -> None:
    """Raise ValueError for a parameter with the provisioner's prefix that it does not know, and for two that say the file system."""
    for name in parameters:
        if name.startswith(PREFIX) and name not in KNOWN:
            near = nearest(name, KNOWN)
            hint = f"; did you mean {near}?" if near else ""
            raise ValueError(f'found unknown parameter key "{name}" with reserved namespace {PREFIX}{hint}')
    if len(given := [name for name in parameters if name == FS_TYPE or name.lower() == "fstype"]) > 1:
        raise ValueError(f"the file system is specified more than once: {', '.join(sorted(given))}")
