"""Runs each fuzz target in a process of its own. Source of the flags: llvm.org/docs/LibFuzzer.html."""

import argparse
import importlib
import logging
import subprocess
import sys
from pathlib import Path

from . import TARGETS

OUTPUT = Path("build/fuzz")
MEMORY_MB = 512
SECONDS_PER_INPUT = 10


def fuzz(name, seconds):
    import atheris

    with atheris.instrument_imports(include=["moorings_core", "moorings_proxy", "moorings_cloud", "h2", "hpack", "hyperframe"]):
        target = importlib.import_module(f"tests.fuzz.{name}")
    corpus = OUTPUT / name
    corpus.mkdir(parents=True, exist_ok=True)
    for number, seed in enumerate(target.seeds()):
        (corpus / f"seed-{number}").write_bytes(seed)
    logging.disable()
    limits = [f"-max_total_time={seconds}", f"-rss_limit_mb={MEMORY_MB}", f"-timeout={SECONDS_PER_INPUT}", "-max_len=65535"]
    atheris.Setup([name, *limits, "-print_final_stats=1", f"-artifact_prefix={corpus}-", str(corpus)], target.check)
    atheris.Fuzz()


def main():
    parser = argparse.ArgumentParser(description=f"Fuzz parsers. Failing inputs are saved in {OUTPUT}.")
    parser.add_argument("target", nargs="?", choices=TARGETS, help="default: all, one after the other")
    parser.add_argument("--seconds", type=int, default=600, help="per target")
    arguments = parser.parse_args()
    if arguments.target:
        fuzz(arguments.target, arguments.seconds)  # libFuzzer ends the process
    command = [sys.executable, "-m", "tests.fuzz", f"--seconds={arguments.seconds}"]
    if failures := [name for name in TARGETS if subprocess.run([*command, name]).returncode]:
        sys.exit(f"failed: {', '.join(failures)}; the inputs are in {OUTPUT}")


if __name__ == "__main__":
    main()
