"""Replacement of files that belong together, as a certificate and its key: a crash between them is made good at the next start."""

import json
import ssl
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base import atomic_files

JOURNAL = "renewal-unfinished.json"


def replace(directory: Path, files: Mapping[str, bytes]) -> None:
    """Replace text files, by name. Blocks. Raises OSError; then they are all as before, or `finish` completes them."""
    atomic_files.write(directory / JOURNAL, json.dumps({name: text.decode() for name, text in files.items()}).encode())
    finish(directory)


def finish(directory: Path) -> None:
    """Complete a replacement that was interrupted, if there is one. Blocks. Raises OSError."""
    try:
        files = json.loads((directory / JOURNAL).read_bytes())
    except FileNotFoundError:
        return
    for name, text in files.items():
        atomic_files.write(directory / name, text.encode())
    discard(directory)


def discard(directory: Path) -> None:
    """Forget an interrupted replacement: its files are about to be written again. Blocks. Raises OSError."""
    if (directory / JOURNAL).exists():
        (directory / JOURNAL).unlink()
        atomic_files.sync_directory(directory)


def load_pair(context: ssl.SSLContext, certificate: Path, key: Path) -> None:
    """Give a context that is in use another certificate. Raises OSError, and leaves it as it was, where the two do not belong together."""
    ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(certificate, key)  # OpenSSL drops the old key before it looks at the new one
    context.load_cert_chain(certificate, key)
