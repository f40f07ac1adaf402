"""The data planes that may be running on a node. They outlive the agent, so each is noted before it starts; a reboot ends both."""

from __future__ import annotations

import json
from itertools import count
from pathlib import Path

from moorings_core import atomic_files
from moorings_core.swaps.choice import Choice

TRIAL = "gt"
"""The directory of a trial. Names are short because a socket's path has some 100 bytes at most"""


class Journal:
    """Choices by their directory below the agent's `run`. Two backends never share one, as each removes its files when it stops."""

    def __init__(self, run: Path) -> None:
        self._file = run / "gateways.json"
        stored = json.loads(self._file.read_text()) if self._file.exists() else {}
        self.entries: dict[str, Choice] = {directory: Choice.from_json(tree) for directory, tree in stored.items()}

    def directory_for(self, backend: str) -> str:
        """Return the directory in which a backend runs, or else a free one."""
        for directory, choice in self.entries.items():
            if choice.backend == backend and directory != TRIAL:
                return directory
        candidates = (f"g{number}" if number else "" for number in count())
        return next(directory for directory in candidates if directory not in self.entries or self.entries[directory].backend == "none")

    def add(self, directory: str, choice: Choice) -> None:
        """Note a data plane that is about to start."""
        (self._file.parent / directory).mkdir(parents=True, exist_ok=True)
        self.entries[directory] = choice
        self._write()

    def remove(self, directory: str) -> None:
        """Forget a data plane that has stopped."""
        del self.entries[directory]
        self._write()

    def _write(self) -> None:
        stored = {directory: choice.to_json() for directory, choice in self.entries.items()}
        atomic_files.write(self._file, json.dumps(stored, default=str).encode())
