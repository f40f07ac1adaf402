"""Warnings about a pod's volumes: types that no longer work, and files that overwrite each other.

Source: upstream's pkg/api/pod/warnings.go.
"""

import itertools
from collections.abc import Iterator
from typing import NamedTuple

from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.warnings.common import ENDED, quoted
from moorings_core.kubernetes.apis.core.persistentvolumeclaim.strategy import claim_spec
from moorings_core.ports.objects import Object

CERTIFICATE = {"certificateChainPath": "chain", "keyPath": "key", "credentialBundlePath": "credential bundle"}


def _named(kind: str, name: str | None) -> str:
    return kind if name is None else f"{kind} {quoted(name)}"


class File(NamedTuple):
    """A file of a volume; source and name say what it is made of, where that is not the same for all."""

    path: str
    source: str = ""
    name: str | None = None

    def __str__(self) -> str:
        return quoted(self.path) + (f" ({_named(self.source, self.name)})" if self.source else "")


def of_volumes(volumes: list[Object], path: str) -> list[str]:
    """Return the warnings about all volumes of a pod."""
    found: list[str] = []
    for i, volume in enumerate(volumes):
        for field, source in volume.items():
            if field in ENDED and source is not None:
                found.append(f"{path}[{i}].{ENDED[field]}")
            elif field == "ephemeral" and source and source.get("volumeClaimTemplate"):
                found += claim_spec(source["volumeClaimTemplate"]["spec"], Path(f"{path}[{i}].ephemeral.volumeClaimTemplate.spec"))
    for volume in volumes:
        found += _of_files(volume)
    return found


def _of_files(volume: Object) -> list[str]:
    if source := volume.get("projected"):
        sources = source.get("sources") or ()
        empty = [f"volume {quoted(volume['name'])} (Projected) has no sources provided" for given in sources if not _has_any(given)]
        return empty + _overlaps(volume, "Projected", None, [file for given in sources for file in _projected(given)])
    for field, kind, name in (("configMap", "ConfigMap", "name"), ("secret", "Secret", "secretName"), ("downwardAPI", "DownwardAPI", "")):
        if (source := volume.get(field)) and source.get("items"):
            return _overlaps(volume, kind, source.get(name, "") if name else None, [File(item["path"]) for item in source["items"]])
    return []


def _has_any(projection: Object) -> bool:
    return any(source is not None for source in projection.values())


def _projected(projection: Object) -> Iterator[File]:
    """Yield the files that one source of a projected volume makes."""
    for field, source in projection.items():
        match field:
            case "configMap" | "secret" | "downwardAPI" if source:
                kind, name = field[0].upper() + field[1:], None if field == "downwardAPI" else source.get("name", "")
                yield from (File(item["path"], kind, name) for item in source.get("items") or ())
            case "serviceAccountToken" if source:
                yield File(source.get("path", ""), "ServiceAccountToken")
            case "clusterTrustBundle" if source:
                name = source.get("name")
                yield File(source.get("path", ""), "ClusterTrustBundle", source.get("signerName", "") if name is None else name)
            case "podCertificate" if source:
                yield from (File(source[key], f"PodCertificate {word}") for key, word in CERTIFICATE.items() if source.get(key))


def _overlaps(volume: Object, kind: str, name: str | None, files: list[File]) -> list[str]:
    """Return a warning for each two files of a volume with conflicting paths."""
    files = [file._replace(path=file.path.rstrip("/")) if file.path.endswith("/") else file for file in files if file.path.strip("/")]
    in_order = sorted(f"{file.path}/" for file in files)
    if not any(later.startswith(path) for path, later in itertools.pairwise(in_order)):  # a path's first follower is in it if any is
        return []
    start = f"volume {quoted(volume['name'])} ({_named(kind, name)}): overlapping paths:"
    pairs = ((file, other) for i, file in enumerate(files) for other in files[:i])
    return [f"{start} {file} with {other}" for file, other in pairs if _overlap(f"{file.path}/", f"{other.path}/")]


def _overlap(path: str, other: str) -> bool:
    return path.startswith(other) or other.startswith(path)
