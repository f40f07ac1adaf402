"""Writes a finding as a pytest file."""

import itertools
import json
import os
from pathlib import Path

from moorings_core.base.terminal.output import printable

from .results import Finding, Settings
from .trial import RECOVERY_SECONDS

TEMPLATE = """\
{comments}

from pathlib import Path

from moorings_labs.explore import Step, Trial

HERE = Path(__file__).parent


def {name}(make_lab):
    lab = make_lab({cluster})
    with Trial({arguments}) as trial:
{rounds}
"""
MAX_COMMENT = 130


def reserve(settings: Settings) -> Path:
    """Create an empty file with a name that no earlier search has used. Raises OSError."""
    stem = f"test_explore_{settings.seed}"
    path = settings.results / f"{stem}.py"
    numbers = itertools.count(2)
    while True:
        try:
            path.touch(exist_ok=False)
        except FileExistsError:
            path = settings.results / f"{stem}_{next(numbers)}.py"
        else:
            return path


def render(settings: Settings, finding: Finding, path: Path) -> str:
    """Return the text of the file at a path. It names the user's files relative to itself, so that it can be committed with them."""
    violation = finding.violation
    frequency = f"failed {finding.recurrences} of {finding.repeats} times" if finding.repeats else "failed, and was not repeated"
    comments = [
        f'"{violation.promise}" {frequency}. Found by `moorings explore --seed {settings.seed}`.',
        *violation.detail.splitlines()[:3],
    ]
    arguments = ["lab"]
    if settings.checks:
        arguments.append(_relative(settings.checks, path))
    if settings.recovery != RECOVERY_SECONDS:
        arguments.append(f"recovery={settings.recovery:g}")
    if settings.ignore:
        arguments.append(f"ignore={json.dumps(list(settings.ignore))}")
    lines = []
    for steps in finding.rounds:
        if len(steps) == 1:
            lines.append(f"trial.play({steps[0]!r})")
        else:
            lines += ["trial.play(", *(f"    {step!r}," for step in steps), ")"]
    return TEMPLATE.format(
        comments="\n".join(f"# {printable(line[:MAX_COMMENT])}" for line in comments),
        name=path.stem,
        cluster=_relative(settings.cluster, path) if isinstance(settings.cluster, Path) else repr(settings.cluster),
        arguments=", ".join(arguments),
        rounds="\n".join(f"        {line}" for line in lines),
    )


def _relative(file: Path, test: Path) -> str:
    return f"HERE / {json.dumps(os.path.relpath(file.resolve(), test.parent.resolve()), ensure_ascii=False)}"
