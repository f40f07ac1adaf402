"""The released commits. `python -m tests.interface.releases COMMIT` writes the record of one and prints its checksum."""

import hashlib
import json
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from tests.interface import snapshot

RECORDS = Path(__file__).with_name("records")


@dataclass(frozen=True)
class Release:
    """modules: the lab's, the test kit's, and those that the release's documentation tells users to import or implement."""

    version: str
    commit: str
    checksum: str
    modules: tuple[str, ...]

    @property
    def file(self):
        return RECORDS / f"{self.commit}.json"

    def interface(self):
        """Return the recorded interface. The checksum keeps a search-and-replace from renaming things in the record as well."""
        text = self.file.read_text()
        if checksum(text) != self.checksum:
            raise ValueError(f"{self.file} was changed: restore it, or run `python -m tests.interface.releases {self.commit}`")
        return json.loads(text)

    def record_from_history(self):
        """Return the text of the record, one line per item."""
        archive = subprocess.check_output(["git", "archive", self.commit], cwd=snapshot.ROOT)
        with tempfile.TemporaryDirectory() as tree:
            subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
            interface = snapshot.take(Path(tree), modules=self.modules)
        if errors := {item: facts["error"] for item, facts in interface.items() if "error" in facts}:
            raise RuntimeError(f"parts of {self.commit} can't be imported: {errors}")
        lines = [f"{json.dumps(item)}: {json.dumps(facts, sort_keys=True)}" for item, facts in sorted(interface.items())]
        return "{\n" + ",\n".join(lines) + "\n}\n"


FIRST_MODULES = ("moorings_labs.*", "moorings_core.ports.*", "moorings_cni.backend", "moorings_csi.pool", "moorings_proxy.ebpf.source")
SECOND_MODULES = (
    *FIRST_MODULES,
    "moorings_testing.*",
    "moorings_cloud.controller",
    "moorings_cloud.engine.members",
    "moorings_cloud.engine.provider",
    "moorings_core.capacity.trace_generator",
    "moorings_core.client.informer",
    "moorings_core.client.resources",
    "moorings_core.controllers.framework",
    "moorings_csi.disks.backend",
    "moorings_csi.disks.parameters",
    "moorings_gateway.controller",
    "moorings_gateway.node",
    "moorings_gateway.node.data_plane",
    "moorings_proxy.ebpf.compiler",
)
FOURTH_MODULES = (*SECOND_MODULES, "moorings_core.patience")
RELEASES = (
    Release("0.1.0", "94d2a0b", "19c7ce4c04d2b231", FIRST_MODULES),
    Release("0.2.0", "06c70b10", "5757ba66703d03c1", SECOND_MODULES),
    Release("0.3.0", "700cb9c1", "3194e81b04aea52d", SECOND_MODULES),
    Release("0.4.0", "f66192ca", "5e9e29a3ddcc6bbd", FOURTH_MODULES),
)


def checksum(text):
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def released_names():
    """Return the modules of all releases and their top-level names."""
    items = {item for release in RELEASES for item in release.interface() if item.startswith("python ")}
    return sorted(item.removeprefix("python ") for item in items if "." not in item.partition(":")[2])


def main():
    release = next((release for release in RELEASES if [release.commit] == sys.argv[1:]), None)
    if release is None:
        sys.exit(f"expected one commit of RELEASES in {__file__}; add a new release there first")
    text = release.record_from_history()
    release.file.write_text(text)
    print(checksum(text))


if __name__ == "__main__":
    main()
