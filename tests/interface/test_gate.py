"""The gate: this tree offers everything that the released commits did."""

import re
import subprocess

import pytest
from packaging.version import Version

from moorings_core.base.release import VERSION
from tests.interface import comparison, snapshot
from tests.interface.accepted import ACCEPTED
from tests.interface.releases import RECORDS, RELEASES, released_names

each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.commit)


@pytest.fixture(scope="module")
def current():
    return snapshot.take(snapshot.ROOT, names=released_names())


@each_release
def test_the_released_interface_is_kept(release, current):
    breaks = set(comparison.breaks(release.interface(), current))
    accepted = ACCEPTED.get(release.commit, set())
    if unexpected := sorted(breaks - accepted):
        pytest.fail("\n".join([f"programs written for {release.commit} would break (see CONTRIBUTING.md):", *unexpected]), pytrace=False)
    assert accepted - breaks == set(), "these no longer occur: remove them from accepted.py"


@each_release
def test_the_tree_has_a_later_version(release):
    assert Version(VERSION) > Version(release.version), "`moorings upgrade plan` could not tell this tree from that release"


def test_every_record_is_in_the_gate():
    assert set(RECORDS.iterdir()) == {release.file for release in RELEASES}


def comparable_lines(record):
    """Leave out the signatures of two classes of the standard library, which differ between versions of Python."""
    foreign = ('"python moorings_labs.host.doctor:Path"', '"python moorings_labs.host.doctor:ThreadPoolExecutor"')
    return [line.partition('"signature"')[0] if line.startswith(foreign) else line for line in record.splitlines()]


@pytest.mark.long
@each_release
def test_the_record_matches_the_commit_and_covers_its_documentation(release):
    if subprocess.run(["git", "cat-file", "-e", f"{release.commit}^{{commit}}"], cwd=snapshot.ROOT, capture_output=True).returncode:
        pytest.skip("needs the repository's history: git fetch --unshallow")
    assert comparable_lines(release.record_from_history()) == comparable_lines(release.file.read_text())

    pages = subprocess.check_output(["git", "grep", "-h", "moorings_", release.commit, "--", "*.md"], cwd=snapshot.ROOT, text=True)
    documented = set(re.findall(r"moorings_[a-z]+(?:\.\w+)+", pages.replace(" import ", ".")))
    recorded = {item.removeprefix("python ").replace(":", ".").rstrip(".") for item in release.interface()}
    assert documented and documented - recorded == set()
