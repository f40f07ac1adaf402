"""The archives that a lab keeps for nodes that start later. An archive counts once the file with its names exists."""

import tempfile
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.config.lab_manifests import is_image_file, looks_like_path
from moorings_labs.layout import Layout

from . import host_images, image_archive, named_archive, python_image
from .image_archive import ImageError

FOLDER = "loaded-images"


@dataclass(frozen=True, slots=True)
class StoredArchive:
    """An archive, and the full names of its images."""

    path: Path
    names: tuple[str, ...]

    @property
    def warnings(self) -> list[str]:
        """Why pods may not use its images. Source: kubernetes.io, "Images", default image pull policy."""
        return [
            f"{name} has the tag `latest`, so pods pull it instead of using the loaded image: "
            "use another tag, or set `imagePullPolicy: IfNotPresent`"
            for name in self.names
            if name.endswith(":latest")
        ]

    def remove(self) -> None:
        """Delete it. Nodes keep what they have imported."""
        self.path.with_suffix(".names").unlink(missing_ok=True)
        self.path.unlink(missing_ok=True)


def archives(layout: Layout) -> list[StoredArchive]:
    """Return a lab's archives, oldest first."""
    found = []
    for file in sorted((layout.root / FOLDER).glob("*.names")):
        with suppress(FileNotFoundError):  # replaced just now
            found.append(StoredArchive(file.with_suffix(".tar"), tuple(file.read_text().split())))
    return found


def prepare(layout: Layout, image: str) -> StoredArchive:
    """Copy an archive, an OCI directory or an image of this machine into the lab. Raises ImageError, NoSuchImage, NotSaved."""
    folder = layout.root / FOLDER
    folder.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder) as scratch:
        draft = Path(scratch, "named.tar")
        try:
            names = named_archive.write(_file_of(image, Path(scratch, "image.tar")), draft, alias=image)
        except OSError as error:
            raise ImageError(f"cannot copy {image} to {folder}: {error}") from None
        image_archive.check_architecture(draft, image)
        return StoredArchive(draft.rename(folder / f"{time.time_ns()}.tar"), tuple(names))


def keep(layout: Layout, archive: StoredArchive) -> None:
    """Make a prepared archive count, and delete older ones that it replaces completely."""
    atomic_files.write(archive.path.with_suffix(".names"), "\n".join(archive.names).encode())
    for other in archives(layout):
        if other.path < archive.path and set(other.names) <= set(archive.names):
            other.remove()


def _file_of(image: str, scratch: Path) -> Path:
    if is_image_file(Path(image)):
        return Path(image)
    if looks_like_path(image):
        raise ImageError(f"{image} is neither a file nor an OCI directory, which has a file `{named_archive.OCI_MARKER}`")
    if image == python_image.NAME:
        image_archive.write_archive(scratch, python_image.image())
    else:
        host_images.save(image, scratch)
    return scratch
