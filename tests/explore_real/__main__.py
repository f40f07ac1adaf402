"""Searches each system with five seeds, and then its safe setting. It needs root, micromamba, and Debian's postgresql.

The exit code is 0 if each failure was found in time with four seeds of five and shrank to three steps, and no safe setting had a finding.
"""

import argparse
import json
import os
import subprocess
import sys

from moorings_labs.temporary import MOORINGS
from tests.gates.rotation import Part

from .subjects import CLIENTS, SUBJECTS, Subject, prepare

SEARCH_SECONDS = 600
SHRINK_SECONDS = 300
REPLAYS = 1
"""The verdict does not depend on them, and each takes up to two minutes"""
MAX_STEPS = 3
MIN_SHARE = 0.8


def search(subject: Subject, seed: int, flags: list[str], *, is_safe: bool) -> dict:
    folder = prepare(subject)
    name = f"{'safe' if is_safe else 'seed'}-{seed}"
    variables = os.environ | {"MOORINGS_LAB_EGRESS": "closed", "PYTHONPATH": str(CLIENTS), "SAFE": "yes" if is_safe else ""}
    limits = [f"--for={2 * SEARCH_SECONDS if is_safe else SEARCH_SECONDS}s", f"--shrink-for={SHRINK_SECONDS}s", f"--repeat={REPLAYS}"]
    command = [*MOORINGS, "explore", "-f", "cluster.yaml", "--check=checks.py", f"--seed={seed}", *limits, "-o", "json", *flags]
    with (folder / f"{name}.json").open("w") as output, (folder / f"{name}.log").open("w") as log:
        code = subprocess.run(command, cwd=folder, env=variables, stdout=output, stderr=log).returncode
    report = json.loads((folder / f"{name}.json").read_text())
    outcome = (
        describe(report["finding"]) if report["finding"] else report["error"][:200] or f"no finding in {report['seconds'] / 60:.1f} min"
    )
    print(f"{subject.name} {name}: {outcome}; {report['rounds']} rounds, exit code {code}, {report['requests']}", flush=True)
    return report | {"code": code}


def describe(finding: dict) -> str:
    steps = ", ".join(step["kind"] for steps in finding["rounds"] for step in steps)
    replays = f"{finding['recurrences']} of {finding['repeats']} replays"
    return f'"{finding["promise"]}" after {finding["seconds"] / 60:.1f} min; steps {finding["lengths"]}: {steps}; {replays}'


def is_found(subject: Subject, finding: dict | None) -> bool:
    return bool(
        finding and finding["promise"] == subject.promise and finding["seconds"] <= SEARCH_SECONDS and finding["lengths"][-1] <= MAX_STEPS
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m tests.explore_real", description=__doc__, epilog="Other flags go to `moorings explore`."
    )
    parser.add_argument("subjects", nargs="*", default=list(SUBJECTS), help=", ".join(SUBJECTS))
    parser.add_argument("--seeds", default="1,2,3,4,5")
    parser.add_argument("--setting", choices=("unsafe", "safe", "both"), default="both")
    parser.add_argument("--part", type=Part.parse, default=Part(), metavar="I/N", help="search one of N parts of the subjects")
    arguments, flags = parser.parse_known_args()
    seeds = list(map(int, arguments.seeds.split(",")))
    names = arguments.part.of(arguments.subjects)
    if not names:
        parser.error("this part has no subject; choose fewer parts")
    verdicts = []
    for subject in (SUBJECTS[name] for name in names):
        if arguments.setting != "safe":
            found = [is_found(subject, search(subject, seed, flags, is_safe=False)["finding"]) for seed in seeds]
            verdicts.append(sum(found) >= MIN_SHARE * len(seeds))
        if arguments.setting != "unsafe" and subject.has_safe_setting:
            verdicts.append(search(subject, seeds[0], flags, is_safe=True)["code"] == 0)
    sys.exit(0 if all(verdicts) else 1)


main()
