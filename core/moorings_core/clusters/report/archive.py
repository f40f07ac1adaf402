"""The contents of a report. They stay in memory until all secrets are known, so nothing reaches the disk unscrubbed."""

from __future__ import annotations

import io
import re
import tarfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import yaml

from moorings_core.base import atomic_files
from moorings_core.config.yaml_reader import parse_document
from moorings_core.ports.errors import MooringsError

from .redaction import redacted, scrubbed
from .scrubber import Scrubber

ROOT = "moorings-report"


class Report:
    """The files of an archive, and notes on what could not be collected."""

    def __init__(self) -> None:
        self.scrubber = Scrubber()
        self.knows_secrets = False
        self.gaps: list[str] = []
        self._files: dict[str, object] = {}

    @property
    def is_empty(self) -> bool:
        """Whether nothing was collected."""
        return not self._files

    def add(self, name: str, content: object) -> None:
        """Add a text, or data of which the harmless values are written as YAML."""
        self._files[name] = content if isinstance(content, str) else redacted(content, self.scrubber)

    def add_own(self, name: str, content: object) -> None:
        """Add data that moorings has composed. Like a text, it is only scrubbed."""
        self._files[name] = content

    def add_cluster_file(self, name: str, text: str) -> None:
        """Add a cluster file without its comments. One that can't be parsed can't be redacted either, and is left out."""
        try:
            parse_document(text, name)  # limits its size, depth and aliases
            self.add(name, dict(yaml.safe_load(text) or {}))
        except (MooringsError, yaml.YAMLError, TypeError, ValueError):  # the error may quote a password
            self.gaps.append(f"{name}: it is not a valid YAML mapping")

    @contextmanager
    def attempt(self, subject: str) -> Iterator[None]:
        """Note a failure of the block as a gap, and go on."""
        try:
            yield
        except (MooringsError, OSError) as error:
            self.gaps.append(f"{subject}: {str(error) or 'timed out'}")

    def write(self, path: Path) -> None:
        """Write a compressed tar archive that only its owner can read. Raises OSError."""
        files = self._files | {"gaps.txt": "".join(f"{gap}\n" for gap in self.gaps)}
        with atomic_files.replacing(path) as target, tarfile.open(ROOT, "w:gz", target) as archive:
            for name in sorted(files):
                data = self._encode(files[name])
                member = tarfile.TarInfo(f"{ROOT}/{name}")
                member.size = len(data)
                member.mtime = int(time.time())
                archive.addfile(member, io.BytesIO(data))

    def _encode(self, content: object) -> bytes:
        clean = scrubbed(content, self.scrubber)
        text = clean if isinstance(clean, str) else yaml.dump(clean, Dumper=yaml.CSafeDumper, sort_keys=False)
        return text.encode(errors="replace")


def host_file(host: str, name: str) -> str:
    """Return where a host's file goes. Hosts report their own names, which must not lead out of the archive."""
    folder = re.sub(r"^\.|[^-\w.]", "_", host)
    return f"hosts/{folder}/{name}"
