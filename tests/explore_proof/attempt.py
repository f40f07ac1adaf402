"""One search for one case's fault, and the proof that its finding is that fault."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from . import subjects

SEED = 7
SEARCH_SECONDS = 600
MAX_STEPS = 4
OPTIONS = (f"--seed={SEED}", f"--for={SEARCH_SECONDS}s", "--recovery=25s", "--results=.", "-o", "json")
TIMEOUT_SECONDS = 3600
ROW = "{:21} {:>7} {:>7} {:>6}  {:52} {}"
HEADER = ROW.format("case", "minutes", "steps", "failed", "judge", "found")


@dataclass(frozen=True)
class Outcome:
    """finding: as in the JSON of `moorings explore`. shortcoming: why the case does not count."""

    name: str
    finding: dict | None
    shortcoming: str

    def __str__(self) -> str:
        verdict = f"no: {self.shortcoming}" if self.shortcoming else "yes"
        if not self.finding:
            return ROW.format(self.name, "", "", "", "", verdict)
        minutes = f"{self.finding['seconds'] / 60:.1f}"
        steps = f"{self.finding['lengths'][0]} > {self.finding['lengths'][-1]}"
        failures = f"{self.finding['recurrences']}/{self.finding['repeats']}"
        return ROW.format(self.name, minutes, steps, failures, self.finding["promise"], verdict)


def run(name: str, flags: list[str]) -> Outcome:
    """flags: more for `moorings explore`."""
    folder = subjects.RESULTS / name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    report = _explore(name, folder, flags)
    if not report["finding"]:
        return Outcome(name, None, report["error"].partition("\n")[0] or f"nothing failed in {report['steps']} steps")
    return Outcome(name, report["finding"], _shortcoming(name, folder, report["finding"]))


def _explore(name: str, folder: Path, flags: list[str]) -> dict:
    variables = subjects.write(name, folder, is_faulty=True)
    checks = ["--check=checks.py"] if (folder / "checks.py").exists() else []
    command = [sys.executable, "-m", "moorings_core.cli", "explore", "-f", "cluster.yaml", *checks, *OPTIONS, *flags]
    with (folder / "report.json").open("w") as report, (folder / "explore.log").open("w") as log:
        subprocess.run(command, cwd=folder, env=variables, stdout=report, stderr=log, timeout=TIMEOUT_SECONDS)
    text = (folder / "report.json").read_text()
    return json.loads(text) if text else {"finding": None, "error": f"no report; see {log.name}"}


def _shortcoming(name: str, folder: Path, finding: dict) -> str:
    if finding["seconds"] > SEARCH_SECONDS:
        return "too late"
    if finding["lengths"][-1] > MAX_STEPS:
        return "too many steps"
    if not finding["recurrences"]:
        return "it did not fail again"
    if not _passes_without_fault(name, folder, finding["test"]):
        return "its test also fails without the fault"
    return ""


def _passes_without_fault(name: str, folder: Path, test: str) -> bool:
    control = folder / "control"
    control.mkdir()
    variables = subjects.write(name, control, is_faulty=False)
    copy = shutil.copy(folder / test, control)
    (control / "pytest.ini").touch()  # keeps the repository's settings and fixtures away
    with (control / "pytest.log").open("w") as log:
        command = [sys.executable, "-m", "pytest", copy]
        # In CI, a test that can't get a lab fails; elsewhere it is skipped.
        done = subprocess.run(command, cwd=control, env=variables | {"CI": "1"}, stdout=log, stderr=log, timeout=TIMEOUT_SECONDS)
    return done.returncode == 0
