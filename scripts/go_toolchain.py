"""Unpacks Go's tool chain from the module proxy, if it has the given checksum: go_toolchain.py VERSION CHECKSUM DIRECTORY.

Source: go.dev/ref/mod, "GOPROXY protocol" and "go.sum files"; golang.org/x/mod/sumdb/dirhash, Hash1.
"""

import base64
import hashlib
import io
import os
import sys
import urllib.request
import zipfile
from pathlib import Path

MODULE = "golang.org/toolchain"
WRONG_CHECKSUM = 3
"""The exit code; any other failure is 1"""


def checksum(archive: zipfile.ZipFile) -> str:
    """Return the checksum that go.sum has for a module. It is of the files, since proxies may pack them differently."""
    lines = "".join(f"{hashlib.sha256(archive.read(name)).hexdigest()}  {name}\n" for name in sorted(archive.namelist()))
    return "h1:" + base64.b64encode(hashlib.sha256(lines.encode()).digest()).decode()


def unpack(archive: zipfile.ZipFile, prefix: str, directory: Path) -> None:
    """Write the files; a module's archive has no modes."""
    for member in sorted(archive.namelist(), key=lambda name: name == f"{prefix}bin/go"):  # last: set-up takes it to mean "complete"
        target = directory / member.removeprefix(prefix)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(archive.read(member))
        if "/bin/" in member or "/pkg/tool/" in member:
            target.chmod(0o755)


def main(version: str, expected: str, directory: str) -> None:
    """Download, check and unpack."""
    proxy = os.environ.get("GOPROXY", "https://proxy.golang.org").split(",")[0]
    try:
        with urllib.request.urlopen(f"{proxy}/{MODULE}/@v/{version}.zip", timeout=300) as answer:
            archive = zipfile.ZipFile(io.BytesIO(answer.read()))
    except (OSError, ValueError) as error:
        sys.exit(f"setup: cannot download {MODULE}@{version}: {error}; check GOPROXY")
    if (found := checksum(archive)) != expected:
        sys.stderr.write(f"setup: {MODULE}@{version} has the checksum {found}, expected {expected}: check GOPROXY\n")
        sys.exit(WRONG_CHECKSUM)
    unpack(archive, f"{MODULE}@{version}/", Path(directory))


if __name__ == "__main__":
    main(*sys.argv[1:])
