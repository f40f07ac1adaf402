"""Image archives: builds small busybox images as docker archives, without a registry, and reads archives of users."""

import hashlib
import io
import json
import shutil
import stat
import subprocess
import tarfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO

from moorings_core.base import programs
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import busybox

from . import image_architecture

BUSYBOX = busybox.PATH
PAUSE = "moorings.dev/pause:1"
DEMO = "moorings.dev/busybox:1"
PROGRAMS = Path(__file__).with_name("programs")
PROBES = ("nc", "nslookup", "wget")
"""Applets that scripts replace, because some builds of busybox fail their usual uses on a healthy network"""
BUSYBOX_WITHOUT_PROBES = "bin/busybox-applets"
PACKED = {
    "gzip": (b"\x1f\x8b", "gzip"),
    "bzip2": (b"BZh", "bzip2"),
    "xz": (b"\xfd7zXZ\0", "xz-utils"),
    "zstd": (b"\x28\xb5\x2f\xfd", "zstd"),
}
"""Programs that `docker load` unpacks archives of, too: how their files begin, and Debian's package. Source: RFC 1952, RFC 8878, file(1)"""
USERS = "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n"
GROUPS = "root:x:0:\nnogroup:x:65534:\n"


class ImageError(MooringsError):
    """An image cannot be made or imported."""


@dataclass(frozen=True, slots=True)
class Image:
    """An image on busybox. files: what is added, as path below / and the file that goes there (executable). user: who its processes are."""

    names: tuple[str, ...]
    command: tuple[str, ...] = ("/bin/sleep", "2147483647")
    entrypoint: tuple[str, ...] = ()
    files: Mapping[str, Path] = field(default_factory=dict)
    user: str = ""
    environment: tuple[str, ...] = ()
    has_probes: bool = False
    """whether scripts replace the applets in PROBES"""


def busybox_archive(path: Path, names: tuple[str, ...] = (PAUSE, DEMO)) -> None:
    """Write a docker archive with busybox and a link for each of its applets, under all of the names. Raises ImageError."""
    write_archive(path, Image(names, has_probes=True))


def write_archive(path: Path, image: Image) -> None:
    """Write an image as a docker archive. Raises ImageError, OSError."""
    fingerprint()
    layer = _layer({**busybox.libraries(BUSYBOX), **image.files}, image.has_probes)
    digest = hashlib.sha256(layer).hexdigest()
    settings = {
        "Cmd": list(image.command),
        "Env": ["PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", *image.environment],
        "WorkingDir": "/",
    }
    settings |= {"User": image.user} if image.user else {}
    config = {
        "architecture": image_architecture.native(),
        "os": "linux",
        "config": {**settings, "Entrypoint": list(image.entrypoint)} if image.entrypoint else settings,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
        "history": [{"created_by": "moorings"}],
    }
    body = json.dumps(config, sort_keys=True).encode()
    config_name = f"{hashlib.sha256(body).hexdigest()}.json"
    manifest = [{"Config": config_name, "RepoTags": list(image.names), "Layers": [f"{digest}/layer.tar"]}]
    temporary = path.with_suffix(".tmp")
    with tarfile.open(temporary, "w") as archive:
        _add(archive, config_name, body)
        _add(archive, f"{digest}/layer.tar", layer)
        _add(archive, "manifest.json", json.dumps(manifest).encode())
    temporary.rename(path)


def fingerprint() -> bytes:
    """Return what changes when the archive would: busybox, its libraries, and the code that builds it. Raises ImageError."""
    if problem := busybox.problem(BUSYBOX):
        raise ImageError(problem)
    sources = [BUSYBOX, *busybox.libraries(BUSYBOX).values(), Path(__file__), Path(busybox.__file__)]
    sources += [PROGRAMS / name for name in PROBES]
    return hashlib.sha256(b"".join(source.read_bytes() for source in sources)).digest()


def _layer(files: Mapping[str, Path], has_probes: bool) -> bytes:
    applets = programs.run([BUSYBOX, "--list-full"], timeout=programs.GENEROUS_SECONDS).stdout.split()
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as layer:
        for directory in ("bin", "sbin", "usr", "usr/bin", "usr/sbin", "etc", "tmp", "root", "var", "dev", "proc", "sys"):
            entry = tarfile.TarInfo(directory)
            entry.type, entry.mode = tarfile.DIRTYPE, 0o1777 if directory == "tmp" else 0o755
            layer.addfile(entry)
        _add(layer, "bin/busybox", BUSYBOX.read_bytes(), 0o755)
        if has_probes:
            _add(layer, BUSYBOX_WITHOUT_PROBES, busybox.without_applets(BUSYBOX, PROBES), 0o755)
        for applet in applets:
            if applet == "bin/busybox" or applet.startswith("linuxrc"):
                continue
            if has_probes and Path(applet).name in PROBES:
                _add(layer, applet, (PROGRAMS / Path(applet).name).read_bytes(), 0o755)
                continue
            entry = tarfile.TarInfo(applet)
            entry.type = tarfile.SYMTYPE
            entry.linkname = f"/{BUSYBOX_WITHOUT_PROBES}" if has_probes else "/bin/busybox"
            layer.addfile(entry)
        for name, text in (("etc/passwd", USERS), ("etc/group", GROUPS)):
            if name not in files:  # Podman refuses a layer that has a path twice
                _add(layer, name, text.encode())
        for name, source in files.items():
            _add(layer, name, source.read_bytes(), 0o755 | (source.stat().st_mode & stat.S_ISUID))
    return buffer.getvalue()


def _add(archive: tarfile.TarFile, name: str, data: bytes, mode: int = 0o644) -> None:
    entry = tarfile.TarInfo(name)
    entry.size, entry.mode = len(data), mode
    archive.addfile(entry, io.BytesIO(data))


def is_archive(path: Path) -> bool:
    """Whether a file looks like an image archive: tar, as it is or packed."""
    return _packer(path) == "zstd" or tarfile.is_tarfile(path)  # Python's tarfile knows the others


def check_architecture(path: Path, name: str) -> None:
    """Raise ImageError where an archive has only images that this machine can't run. name: what the user called it."""
    with unpacked(path) as file:
        try:
            architectures = image_architecture.foreign(file)
        except tarfile.TarError:
            return  # containerd reports what is wrong with the file
    if architectures:
        native = image_architecture.native()
        raise ImageError(
            f"{name} is built for {', '.join(architectures)}, but this machine is {native}: pull or build it with --platform linux/{native}"
        )


@contextmanager
def unpacked(path: Path) -> Iterator[IO[bytes]]:
    """Open an archive as the tar file that containerd's import reads. Raises ImageError without the program that unpacks it."""
    program = _packer(path)
    with path.open("rb") as file:
        if not program:
            yield file
            return
        if not shutil.which(program):
            raise ImageError(f"{path}: {program} is not installed (apt-get install {PACKED[program][1]})")
        with subprocess.Popen([program, "-dc"], stdin=file, stdout=subprocess.PIPE) as process:
            assert process.stdout
            yield process.stdout


def _packer(path: Path) -> str:
    with path.open("rb") as file:
        begin = file.read(6)
    return next((program for program, (magic, _) in PACKED.items() if begin.startswith(magic)), "")
