"""An image as an OCI directory. Source: the OCI image specification, image-layout.md."""

import hashlib
import json
import tarfile

from moorings_labs.image import image_archive

TYPE = "application/vnd.oci.image."


def write(directory, reference, *environment):
    """Write busybox under a reference, which may be only a tag, or empty."""
    blobs = directory / "blobs/sha256"
    blobs.mkdir(parents=True)

    def blob(kind, content):
        digest = hashlib.sha256(content).hexdigest()
        (blobs / digest).write_bytes(content)
        return {"mediaType": TYPE + kind, "digest": f"sha256:{digest}", "size": len(content)}

    image_archive.write_archive(directory / "docker.tar", image_archive.Image((), environment=environment))
    with tarfile.open(directory / "docker.tar") as archive:
        config, layer, _ = (archive.extractfile(member).read() for member in archive)
    manifest = {"schemaVersion": 2, "config": blob("config.v1+json", config), "layers": [blob("layer.v1.tar", layer)]}
    entry = blob("manifest.v1+json", json.dumps(manifest).encode())
    if reference:
        entry["annotations"] = {"org.opencontainers.image.ref.name": reference}
    (directory / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [entry]}))
    (directory / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    return directory
