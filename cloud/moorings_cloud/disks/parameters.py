"""Parameters of StorageClasses, VolumeAttributesClasses and VolumeSnapshotClasses, in any letter case, as vendors' drivers read them."""

from collections.abc import Mapping, Sequence
from types import MappingProxyType

from moorings_core.base.suggestions import nearest
from moorings_core.base.values import quantity
from moorings_core.ports.disks import DiskRefused

SIDECARS = "csi.storage.k8s.io/"
"""Parameters with this prefix are for the CSI sidecars and the driver"""
NONE: Mapping[str, str] = MappingProxyType({})
_CREATED_FOR = "kubernetes.io/created-for/"


class Parameters:
    """known: names as they are documented; prefixes: of names that may be followed by anything; missing: what vendors have and we don't.

    Raises DiskRefused where a name is none of them, or given twice.
    """

    def __init__(self, given: Mapping[str, str], known: Sequence[str], prefixes: Sequence[str] = (), missing: Sequence[str] = ()) -> None:
        self.created_for = {_CREATED_FOR + key.removeprefix(SIDECARS): value for key, value in given.items() if _names_claim(key)}
        self._values: dict[str, str] = {}
        self._prefixed: dict[str, list[str]] = {prefix: [] for prefix in prefixes}
        unsupported = {name.lower() for name in missing}
        names = {name.lower(): name for name in known}
        for name, value in given.items():
            low = name.lower()
            if low.startswith(SIDECARS) or low == "fstype":
                continue
            if low in unsupported:
                raise DiskRefused(f"parameter {name!r} is not supported")
            if prefix := next((each for each in prefixes if low.startswith(each.lower())), None):
                self._prefixed[prefix].append(value)
            elif low in names:
                if names[low] in self._values:
                    raise DiskRefused(f"parameter {names[low]!r} is given twice")
                self._values[names[low]] = value
            else:
                raise DiskRefused(_unknown(name, [*known, *prefixes]))

    def text(self, *names: str) -> str:
        """Return the first of these that is given, or ""."""
        return next((self._values[name] for name in names if self._values.get(name)), "")

    def prefixed(self, prefix: str) -> Sequence[str]:
        """Return the values of all names with a prefix."""
        return self._prefixed[prefix]

    def flag(self, name: str) -> bool | None:
        """Return a value that is true or false, or None without one. Raises DiskRefused."""
        value = self.text(name).lower()
        if value not in ("", "true", "false"):
            raise DiskRefused(f"parameter {name!r}: expected true or false, not {value!r}")
        return value == "true" if value else None

    def whole(self, name: str, unit: int = 1) -> int:
        """Return a quantity such as 3000, 3k or 140Mi in whole units, rounded up; 0 without one. Raises DiskRefused."""
        if not (value := self.text(name)):
            return 0
        try:
            number = quantity.to_int(value)
        except ValueError:
            number = -1
        if number < 0:
            raise DiskRefused(f"parameter {name!r}: expected a whole number, not {value!r}")
        return -(-number // unit)


def _names_claim(key: str) -> bool:
    return key in (f"{SIDECARS}pvc/name", f"{SIDECARS}pvc/namespace", f"{SIDECARS}pv/name")


def _unknown(name: str, known: Sequence[str]) -> str:
    near = nearest(name, known)
    return f"parameter {name!r} is unknown" + (f"; did you mean {near!r}?" if near else f"; known: {', '.join(known)}")
