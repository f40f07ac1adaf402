"""Lets a release write its samples: `python -m tests.stored_data RELEASE [WRITER ...]`.

It needs root, the repository's history, and what `scripts/setup.sh tests` installs.
"""

import argparse
import os
import subprocess
import tempfile
from pathlib import Path

from . import files, installation
from .catalog import RELEASES, SAMPLES, Sample


def main() -> None:
    """Run the chosen writers, or all that the release has samples of."""
    parser = argparse.ArgumentParser(prog="python -m tests.stored_data", description=__doc__)
    parser.add_argument("release", choices=RELEASES)
    parser.add_argument("writers", nargs="*", metavar="WRITER", help="a module of tests.stored_data.writers; default: all")
    arguments = parser.parse_args()
    samples = [sample for sample in SAMPLES.values() if arguments.release in sample.releases]
    writers = list(dict.fromkeys(sample.writer for sample in samples))
    if unknown := sorted(set(arguments.writers) - set(writers)):
        parser.error(f"{arguments.release} has no writer {unknown[0]}; it has {', '.join(writers)}")
    for writer in arguments.writers or writers:
        write(arguments.release, writer, [sample for sample in samples if sample.writer == writer])


def write(release: str, writer: str, samples: list[Sample]) -> None:
    """Run a writer with the release's Python, and keep the samples that it has written."""
    python = installation.interpreter(release, RELEASES[release])
    with tempfile.TemporaryDirectory(prefix="moorings-sample-") as scratch:
        output = Path(scratch, "output")
        output.mkdir()
        path = os.pathsep.join([str(python.parent), str(installation.ROOT / "build/bin"), os.environ["PATH"]])
        environment = {"PATH": path, "HOME": scratch, "LANG": "C.UTF-8", "MOORINGS_LAB_EGRESS": "closed"}
        command = [python, "-m", f"tests.stored_data.writers.{writer}", release, output]
        subprocess.run(command, cwd=installation.ROOT, env=environment, check=True)
        for sample in samples:
            if not (output / sample.name).is_dir():
                raise SystemExit(f"the writer {writer} has not written the sample {sample.name}")
            files.keep(output / sample.name, sample.name, release)
            print(files.directory_of(sample.name, release).relative_to(installation.ROOT))


main()
