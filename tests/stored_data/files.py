"""How a sample is kept in the repository: as a directory of the files that the release wrote, with large and binary ones compressed."""

import lzma
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

SAMPLES = Path(__file__).with_name("samples")
COMPRESSED = ".xz"
LARGEST_PLAIN_FILE = 8192


def directory_of(sample: str, release: str) -> Path:
    """Return where a release's sample is kept."""
    return SAMPLES / sample / release


def keep(source: Path, sample: str, release: str) -> None:
    """Make the files below a directory the release's sample."""
    target = directory_of(sample, release)
    shutil.rmtree(target, ignore_errors=True)
    for file in _files_below(source):
        name = str(file.relative_to(source))
        content = file.read_bytes()
        if len(content) > LARGEST_PLAIN_FILE or re.search(rb"[\x00-\x08]", content):
            name += COMPRESSED
            content = lzma.compress(content, preset=lzma.PRESET_DEFAULT | lzma.PRESET_EXTREME)
        _write(target / name, content)


def contents(sample: str, release: str) -> dict[str, bytes]:
    """Return the files of a sample by their relative paths, as the release wrote them."""
    source = directory_of(sample, release)
    found = {}
    for file in _files_below(source):
        name = str(file.relative_to(source))
        content = file.read_bytes()
        found[name.removesuffix(COMPRESSED)] = lzma.decompress(content) if name.endswith(COMPRESSED) else content
    return found


def unpack(sample: str, release: str, target: Path) -> Path:
    """Copy a sample to a directory, and return that. Readers may migrate what they open, so they only ever get copies."""
    for name, content in contents(sample, release).items():
        _write(target / name, content)
        (target / name).chmod(0o600)  # git keeps no modes, and the server refuses keys that others can read
    return target


def _files_below(directory: Path) -> Iterator[Path]:
    return (path for path in sorted(directory.rglob("*")) if path.is_file())


def _write(file: Path, content: bytes) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)
