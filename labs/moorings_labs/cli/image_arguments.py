"""The arguments of `moorings image load`: images, and perhaps a lab."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.config.lab_manifests import is_image_file, looks_like_path
from moorings_labs import layout
from moorings_labs.image import host_images
from moorings_labs.image.host_images import NoSuchImage


def words(given: tuple[str, ...]) -> tuple[tuple[str, ...], str | None]:
    """Return the images, and the lab if the words name one. Raises UsageError where a file is named that is not there.

    The last of several words is the lab where there is a lab of that name, and no such file or image.
    """
    for word in given:
        if looks_like_path(word) and not Path(word).exists():
            raise click.UsageError(f"file {word!r} does not exist")
    last = given[-1]
    if len(given) > 1 and not is_image_file(Path(last)) and layout.load(last) is not None and not _is_image(last):
        return given[:-1], last
    return given, None


def _is_image(word: str) -> bool:
    try:
        host_images.find(word, Path("image.tar"))
    except NoSuchImage:
        return False
    return True
