"""Downloads programs from the Kubernetes project's releases, or from a mirror with the same paths.

Source: kubernetes.io/releases/download, and "Install and Set Up kubectl on Linux" for stable-X.Y.txt and the files NAME.sha256.
"""

import hashlib
import re
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPException, HTTPResponse
from pathlib import Path
from urllib.parse import urlsplit

from moorings_core.base.terminal.progress import step

from .release import NoRelease, matches

DEFAULT = "https://dl.k8s.io"
SILENT_SECONDS = 30.0
MAX_TEXT = 1024
MAX_PROGRAM = 1 << 30
CHUNK = 1 << 20
RELEASE = re.compile(r"v(\d+\.\d+\.\d+)", re.ASCII)
DIGEST = re.compile(r"[0-9a-f]{64}\b")
OTHER_SOURCES = "lab.kubernetes.source or MOORINGS_LAB_KUBERNETES_SOURCE can name a mirror, conda-forge or a directory"


def newest(source: str, wanted: str) -> str:
    """Return the whole version for one that may lack the patch. Raises NoRelease."""
    if wanted.count(".") == 2:
        return wanted
    url = f"{source}/release/stable-{wanted}.txt"
    found = RELEASE.fullmatch(_text(url, wanted))
    if found is None or not matches(found[1], wanted):
        raise NoRelease(f"{url} names no release of Kubernetes {wanted}: {OTHER_SOURCES}")
    return found[1]


def download(source: str, version: str, architecture: str, target: Path) -> None:
    """Write the program that has the target's name. Raises NoRelease, OSError."""
    url = f"{source}/release/v{version}/bin/linux/{architecture}/{target.name}"
    expected = DIGEST.match(_text(f"{url}.sha256", version))
    if expected is None:
        raise NoRelease(f"{url}.sha256 is not a SHA-256 checksum: {OTHER_SOURCES}")
    digest = hashlib.sha256()
    with _opened(url, version) as response, target.open("wb") as file:
        size = f", {response.length >> 20} MiB" if response.length else ""
        with step(f"downloading {target.name} {version}{size}"):
            while chunk := _read(response, CHUNK, url):
                digest.update(chunk)
                file.write(chunk)
                if file.tell() > MAX_PROGRAM:
                    raise NoRelease(f"{url} has more than {MAX_PROGRAM >> 30} GiB, so it is no program of Kubernetes")
        if response.length:
            raise NoRelease(f"{url}: the download broke off, {response.length} bytes before its end: try again")
    if digest.hexdigest() != expected[0]:
        raise NoRelease(f"{url} has the checksum {digest.hexdigest()}, not {expected[0]}, and was discarded: try again, or another source")


def _text(url: str, version: str) -> str:
    with _opened(url, version) as response:
        return _read(response, MAX_TEXT, url).decode(errors="replace").strip()


def _read(response: HTTPResponse, size: int, url: str) -> bytes:
    try:
        return response.read(size)
    except (OSError, HTTPException) as error:
        raise NoRelease(f"{url}: the download broke off ({error}): try again") from error


@contextmanager
def _opened(url: str, version: str) -> Iterator[HTTPResponse]:
    try:
        response = urllib.request.urlopen(url, timeout=SILENT_SECONDS)
    except urllib.error.HTTPError as error:
        error.close()
        if error.code == 404:
            raise NoRelease(f"{urlsplit(url).netloc} has no Kubernetes {version} ({url}: not found): check the version") from None
        raise NoRelease(f"{url}: {error}; {OTHER_SOURCES}") from None
    except (OSError, HTTPException, ValueError) as error:
        raise NoRelease(f"{url} can't be reached ({getattr(error, 'reason', error)}): {OTHER_SOURCES}") from None
    with response:
        yield response
