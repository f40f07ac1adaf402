"""What the storage itself keeps of a volume's claim, so that the volume can be adopted without the store. Pure.

CSI names a claim only at creation, although a move changes it, and its ListVolumes takes neither a class nor a Secret. So moorings'
drivers serve two more methods (`protos.services.INVENTORY`):

    RecordClaim   replaces a volume's record with `mutable_parameters`
    ScanVolumes   lists all volumes that a class' `parameters` and `secrets` reach, or fails. `volume_context` has each one's record,
                  over what the driver knows by itself

Every value consists of lower-case letters, digits, "-" and ".", so it fits the tags of clouds and of LVM.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, fields
from enum import StrEnum

MAX_FIELDS = 16
NAME = re.compile(r"[a-z_]{1,24}")
VALUE = re.compile(r"[a-z0-9.-]{1,253}")
ACCESS_MODES = {"ReadWriteOnce": "rwo", "ReadWriteOncePod": "rwop", "ReadWriteMany": "rwx", "ReadOnlyMany": "rox"}
BLOCK = "block"
LUKS = "luks"
"""The only volume attribute of moorings' drivers"""
CREATED = "created"
"""In a scan only: seconds since the epoch"""


class VolumeState(StrEnum):
    """What a volume is to its claim. The last two are never stored."""

    CURRENT = "current"
    TEMPORARY = "temporary"
    FORMER = "former"
    RELEASED = "released"
    FOREIGN = "foreign"
    UNRECORDED = "unrecorded"


@dataclass(frozen=True, slots=True)
class ClaimRecord:
    """A volume's claim, and the parts of its PersistentVolume that its class may no longer tell. Empty fields are not stored."""

    state: str = VolumeState.UNRECORDED.value
    namespace: str = ""
    claim: str = ""
    storage_class: str = ""
    cluster: str = ""
    """The UID of the namespace kube-system"""
    volume: str = ""
    """The name of the PersistentVolume"""
    modes: str = ""
    """Values of ACCESS_MODES, joined by dots"""
    format: str = ""
    """BLOCK, or a file system"""
    luks: str = ""
    secret_namespace: str = ""
    secret_name: str = ""

    @classmethod
    def from_fields(cls, stored: Mapping[str, str]) -> ClaimRecord:
        """Return a stored record, without the fields that only later releases know."""
        return cls(**{field.name: stored[field.name] for field in fields(cls) if field.name in stored})

    def to_fields(self) -> dict[str, str]:
        """Return the record as it is stored."""
        return {name: value for name, value in asdict(self).items() if VALUE.fullmatch(value)}

    @property
    def access_modes(self) -> list[str]:
        """The modes as the API names them."""
        return [mode for mode, short in ACCESS_MODES.items() if short in self.modes.split(".")] or ["ReadWriteOnce"]
