"""The image that agnhost's own registry serves, as files of agnhost's: pause, with the tag `testing`.

Source: upstream's test/images/agnhost/fakeregistryserver, prepare_registry.sh and registryserver.go.
"""

from __future__ import annotations

import hashlib
import json
import tarfile
from pathlib import Path

from moorings_labs.image import image_archive
from moorings_labs.image.image_archive import Image

PLACE = "var/registry/pause"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
CONFIG, LAYER = "application/vnd.oci.image.config.v1+json", "application/vnd.oci.image.layer.v1.tar"


def files(directory: Path, command: tuple[str, ...]) -> dict[str, Path]:
    """Return what agnhost needs to serve an image that runs a command, written into a directory, by where it goes."""
    archive, found = directory / "served.tar", dict[str, Path]()
    image_archive.write_archive(archive, Image(("pause:testing",), command))

    def keep(kind: str, content: bytes) -> str:
        digest = hashlib.sha256(content).hexdigest()
        found[f"{PLACE}/{kind}/sha256/{digest[:2]}/{digest}/data"] = path = directory / digest
        path.write_bytes(content)
        return f"sha256:{digest}"

    with tarfile.open(archive) as tar:

        def described(name: str, media_type: str) -> dict[str, object]:
            content = tar.extractfile(name).read()  # type: ignore[union-attr]
            return {"mediaType": media_type, "digest": keep("blobs", content), "size": len(content)}

        (listed,) = json.load(tar.extractfile("manifest.json"))  # type: ignore[arg-type]
        layers = [described(name, LAYER) for name in listed["Layers"]]
        manifest = {"schemaVersion": 2, "mediaType": MANIFEST, "config": described(listed["Config"], CONFIG), "layers": layers}
    tag = directory / "served-tag"
    tag.write_text(keep("manifests", json.dumps(manifest).encode()))
    return found | {f"{PLACE}/manifests/testing": tag}
