"""An image of programs that this machine has, with their libraries and busybox. It needs no container engine."""

import os
import re
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from moorings_core.base.terminal.progress import say
from moorings_labs.host import busybox

from .image_archive import Image, ImageError, write_archive

PROGRAMS = "usr/local/bin"
LIBRARIES = "usr/local/lib"
MAX_BYTES = 2 << 30
MAX_FILES = 200_000
LINKAGE_BATCH = 200
ELF = b"\x7fELF"
SHEBANG = re.compile(r"#!\s*(?:/usr/bin/env\s+)?(?P<program>\S+)")
NAME = re.compile(r"[a-z0-9][a-z0-9._:/-]{0,200}:\w[\w.-]{0,127}", re.ASCII)
"""Source: the OCI distribution specification, "Pulling manifests", for the tag"""


class BadImage(ImageError):
    """The name or a source of an image is wrong; nothing was written."""

    exit_code = 2


def build(name: str, sources: Sequence[str], archive: Path) -> int:
    """Write an archive, and return the number of its own files. Raises ImageError, OSError.

    A source is a program, which goes into the image's PATH; a directory, which keeps its path; or SOURCE=/PATH/IN/THE/IMAGE.
    """
    if not NAME.fullmatch(name) or name.endswith(":latest"):
        raise BadImage(f"expected a name with a tag other than latest, which nodes would try to pull, such as db:lab; got {name[:80]!r}")
    if not archive.parent.is_dir():
        raise BadImage(f"--to {archive}: the directory {archive.parent} does not exist")
    files = _files(sources)
    for warning in _missing_interpreters(files):
        say(f"warning: {warning}")
    files = _libraries([file for file in files.values() if _is_elf(file)]) | files
    if archive.exists() and any(map(archive.samefile, files.values())):
        raise BadImage(f"{archive} is one of the image's own files: choose another place with --to")
    with tempfile.TemporaryDirectory(dir=archive.parent, prefix=".moorings-") as scratch:
        draft = Path(scratch, "image.tar")
        write_archive(draft, Image((name,), files=files, environment=(f"LD_LIBRARY_PATH=/{LIBRARIES}",), has_probes=True))
        draft.replace(archive)
    return len(files)


def _files(sources: Sequence[str]) -> dict[str, Path]:
    files: dict[str, Path] = {}
    size = 0
    for source in sources:
        for place, file in _entries(source):
            if files.setdefault(place, file) != file:
                raise BadImage(f"{files[place]} and {file} would both be /{place}: give one a place, as in {file}=/opt/{file.name}")
            size += file.stat().st_size
            if size > MAX_BYTES or len(files) > MAX_FILES:
                raise BadImage(f"with {source}, the image has more than {MAX_BYTES >> 30} GiB or {MAX_FILES:,} files: name fewer")
    return files


def _entries(source: str) -> Iterator[tuple[str, Path]]:
    """Links to files are copied as files. Links to directories are left out, since they may lead in a circle."""
    text, has_place, place = source.partition("=/")
    path = Path(os.path.abspath(text if "/" in text or os.path.lexists(text) else shutil.which(text) or text))
    place = os.path.normpath(f"/{place}").lstrip("/")
    if path.is_file():
        is_folder = not place or source.endswith("/")
        yield (os.path.join(place if has_place else PROGRAMS, path.name) if is_folder else place), path
    elif text and path.is_dir():
        root = Path(place) if has_place else path.relative_to("/")
        for folder, _, names in os.walk(path):
            members = (Path(folder, name) for name in sorted(names))
            yield from ((str(root / file.relative_to(path)), file) for file in members if file.is_file())
    else:
        raise BadImage(f"{text[:200]!r} is neither a file, a directory, nor a program on the PATH")


def _missing_interpreters(files: Mapping[str, Path]) -> Iterator[str]:
    for file in (file for place, file in files.items() if os.path.dirname(place) == PROGRAMS):
        with file.open("rb") as content:
            match = SHEBANG.match(content.readline(200).decode(errors="replace"))
        interpreter = os.path.join(f"/{PROGRAMS}", match["program"]) if match else "sh"
        if os.path.basename(interpreter) != "sh" and interpreter.lstrip("/") not in files:
            yield f"{file} needs {interpreter}, which the image lacks: add it, as in {os.path.basename(interpreter)}={interpreter}"


def _is_elf(file: Path) -> bool:
    with file.open("rb") as content:
        return content.read(len(ELF)) == ELF


def _libraries(programs: Sequence[Path]) -> dict[str, Path]:
    """The loader has to keep its path. The others share one directory, so that no volume at a path such as /tmp hides them."""
    libraries: dict[str, Path] = {}
    for start in range(0, len(programs), LINKAGE_BATCH):
        for path, file in busybox.libraries(*(program.resolve() for program in programs[start : start + LINKAGE_BATCH])).items():
            place = os.path.normpath(path) if file.name.startswith("ld-") else f"{LIBRARIES}/{file.name}"
            if not libraries.setdefault(place, file).samefile(file):
                raise BadImage(f"the programs need two libraries of one name, {libraries[place]} and {file}: build two images")
    for program in programs:
        if missing := os.access(program, os.X_OK) and not program.suffix and busybox.missing_libraries(program.resolve()):
            raise BadImage(f"{program} can't run on this machine, which lacks {', '.join(missing)}")
    return libraries
