"""The gate: what the manual of the last release names still works, or the changelog has its upgrade step."""

import subprocess

import pytest
from packaging.version import Version

from moorings_core.base.release import VERSION
from tests.interface import comparison, manual, snapshot, upgrade_steps
from tests.interface.releases import LAST, RECORD


def test_every_break_has_an_upgrade_step():
    # Taking the snapshot also fails if today's manual shows a name that does not exist.
    current = snapshot.take(snapshot.ROOT, documented=manual.python_names(snapshot.ROOT), names=LAST.python_names())
    named = upgrade_steps.named_in((snapshot.ROOT / "CHANGELOG.md").read_text(), VERSION)
    if breaks := upgrade_steps.unexplained(comparison.breaks(LAST.interface(), current), named):
        lines = [f"{each} (name it as `{upgrade_steps.spellings(each.item)[0]}`)" for each in breaks]
        advice = f"undo these breaks of {LAST.version}, or give their steps under '{upgrade_steps.HEADING}' in CHANGELOG.md:"
        pytest.fail("\n".join([advice, *lines]), pytrace=False)


def test_the_tree_has_a_later_version():
    assert Version(VERSION) > Version(LAST.version), "`moorings upgrade plan` could not tell this tree from that release"


@pytest.mark.long
def test_the_record_matches_the_commit():
    if subprocess.run(["git", "cat-file", "-e", f"{LAST.commit}^{{commit}}"], cwd=snapshot.ROOT, capture_output=True).returncode:
        pytest.skip("needs the repository's history: git fetch --unshallow")
    assert LAST.record_from_history().splitlines() == RECORD.read_text().splitlines()
