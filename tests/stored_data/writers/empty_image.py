"""An image archive without files, for a lab to load. Source: moby/docker-image-spec, "Combined Image JSON + Filesystem Changeset"."""

import hashlib
import io
import json
import platform
import tarfile
from pathlib import Path

EMPTY_LAYER = bytes(1024)
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def write_archive(path: Path, name: str) -> None:
    """Write the archive of an image for this machine."""
    layers = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(EMPTY_LAYER).hexdigest()}"]}
    config = {"architecture": ARCHITECTURES[platform.machine()], "os": "linux", "config": {}, "rootfs": layers}
    manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
    members = {"layer.tar": EMPTY_LAYER, "config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}
    with tarfile.open(path, "w") as archive:
        for member_name, content in members.items():
            member = tarfile.TarInfo(member_name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
