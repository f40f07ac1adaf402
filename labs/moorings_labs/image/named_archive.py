"""Copies an archive or OCI directory to a plain archive whose images have the full names that a kubelet asks for.

containerd takes an OCI layout's names as they are, so no pod would find `shop:1` or a bare tag.
Source: the OCI image specification, image-layout.md; containerd, images/archive/importer.go and import.go (imageName).
"""

import io
import json
import re
import tarfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any

from . import image_archive
from .host_images import canonical
from .image_archive import ImageError

OCI_MARKER = "oci-layout"
OCI_INDEX = "index.json"
DOCKER_INDEX = "manifest.json"
FULL_NAME = "io.containerd.image.name"
REFERENCE = "org.opencontainers.image.ref.name"
MAX_INDEX_BYTES = 4 << 20
PINNED = re.compile(r"(?P<repository>[^@]+?)(:[-\w.]+)?(?P<digest>@sha256:[0-9a-f]{64})")


def write(source: Path, target: Path, alias: str = "") -> list[str]:
    """Write the copy, and return its images' names. An image without a name gets that of the file. Raises ImageError, OSError.

    alias: the name that Podman was asked for. It saves `shop:1` as `localhost/shop:1`, and the copy has both.
    Docker saves `shop@sha256:...` without any name (moby, tarexport/save.go), so the copy gets that one, without a tag as in containerd.
    """
    repository = "-".join(re.findall(r"[a-z0-9]+", source.resolve().name.partition(".")[0].lower())) or "image"
    pinned = PINNED.fullmatch(alias)
    unnamed = pinned["repository"] + pinned["digest"] if pinned else repository
    names: dict[str, list[str]] = {}
    try:
        with tarfile.open(target, "w") as archive:
            for member, content in _of_directory(source) if source.is_dir() else _of_archive(source):
                place = member.name.removeprefix("./")
                if content and place in (OCI_INDEX, DOCKER_INDEX):
                    index = json.loads(content.read(MAX_INDEX_BYTES))
                    names[place] = _name_oci(index, repository, unnamed) if place == OCI_INDEX else _name_docker(index, unnamed, alias)
                    text = json.dumps(index).encode()
                    member.size = len(text)
                    content = io.BytesIO(text)
                archive.addfile(member, content)
    except (tarfile.TarError, ValueError, LookupError, TypeError, AttributeError) as error:
        raise ImageError(f"{source} is damaged ({error}): save the image again") from None
    if found := names.get(OCI_INDEX, names.get(DOCKER_INDEX)):
        return list(dict.fromkeys(found))
    raise ImageError(f"{source} is not an image archive with a named image: create one with `docker save NAME:TAG`")


def _of_archive(path: Path) -> Iterator[tuple[tarfile.TarInfo, IO[bytes] | None]]:
    with image_archive.unpacked(path) as file, tarfile.open(fileobj=file, mode="r|") as archive:
        for member in archive:
            yield member, archive.extractfile(member) if member.isfile() else None


def _of_directory(path: Path) -> Iterator[tuple[tarfile.TarInfo, IO[bytes] | None]]:
    for file in (path / OCI_MARKER, path / OCI_INDEX, *path.glob("blobs/*/*")):
        member = tarfile.TarInfo(str(file.relative_to(path)))
        member.size = file.stat().st_size
        with file.open("rb") as content:
            yield member, content


def _name_oci(index: dict[str, Any], repository: str, unnamed: str) -> list[str]:
    names = []
    images = index["manifests"]
    for image in images:
        annotations = image.setdefault("annotations", {})
        name = annotations.get(FULL_NAME) or annotations.get(REFERENCE)
        if not name and len(images) > 1:
            continue  # such as a signature
        if not name:
            name = unnamed
        elif set(name).isdisjoint("/:@"):
            name = f"{repository}:{name}"
        annotations[FULL_NAME] = canonical(name)
        names.append(canonical(name))
    return names


def _name_docker(images: list[dict[str, Any]], unnamed: str, alias: str) -> list[str]:
    names = []
    for image in images:
        tags = [canonical(tag) for tag in image.get("RepoTags") or ()]
        if alias and canonical(f"localhost/{alias}") in tags:
            tags.append(canonical(alias))
        if not tags and len(images) == 1:
            tags.append(canonical(unnamed))
        image["RepoTags"] = tags
        names += tags
    return names
