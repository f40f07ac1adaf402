"""The last release. `python -m tests.interface.releases` writes the record of its interface and prints the checksum."""

import hashlib
import json
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

from tests.interface import manual, snapshot

RECORD = Path(__file__).with_name("record.json")


@dataclass(frozen=True)
class Release:
    version: str
    commit: str
    checksum: str

    def interface(self):
        """Return the recorded interface. The checksum keeps a search-and-replace from renaming things in the record as well."""
        text = RECORD.read_text()
        if checksum(text) != self.checksum:
            raise ValueError(f"{RECORD} was changed: restore it, or run `python -m tests.interface.releases`")
        return json.loads(text)

    def python_names(self):
        """Return the recorded modules and top-level names."""
        items = [item.removeprefix("python ") for item in self.interface() if item.startswith("python ")]
        return [item for item in items if "." not in item.partition(":")[2]]

    def record_from_history(self):
        """Return the text of the record, one line per item."""
        archive = subprocess.check_output(["git", "archive", self.commit], cwd=snapshot.ROOT)
        with tempfile.TemporaryDirectory() as tree:
            subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
            interface = snapshot.take(Path(tree), documented=manual.python_names(Path(tree)))
        lines = [f"{json.dumps(item)}: {json.dumps(facts, sort_keys=True)}" for item, facts in sorted(interface.items())]
        return "{\n" + ",\n".join(lines) + "\n}\n"


LAST = Release("0.5.0", "a12a3490", "7852cf3f98c3c32f")


def checksum(text):
    return hashlib.sha256(text.encode()).hexdigest()[:16]


if __name__ == "__main__":
    RECORD.write_text(LAST.record_from_history())
    print(checksum(RECORD.read_text()))
