"""moorings is on no package index: whoever installs it by name runs someone else's code."""

import re
import subprocess
import tomllib
from pathlib import Path

import pytest

from moorings_core.base import extras

ROOT = Path(__file__).parents[2]
INSTALLER = r"(?:\b(?:pip[3x]?|uv|uv tool|poetry|pdm|conda|\w*mamba) (?:install|add|download)|uvx|pipx run|uv tool run)"
BY_NAME = re.compile(rf"""{INSTALLER}(?: +[^\s`&;#]+)*? +\\?["']?moorings(?![\w/.\[-]| @)|(?<![\w/])moorings\[[^]]+\](?! @)""")


@pytest.mark.parametrize("line", ["pip install moorings", "uv pip install -U 'moorings>=1'", "Install `moorings[aws]`", "uvx moorings"])
def test_advice_by_name_is_recognized(line):
    assert BY_NAME.search(line)


def test_no_file_advises_installing_moorings_by_name():
    command = ["git", "-c", f"safe.directory={ROOT}", "grep", "-nI", "moorings", "--", ".", f":!{Path(__file__).relative_to(ROOT)}"]
    lines = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    assert [line for line in lines if BY_NAME.search(line)] == []


def test_messages_name_the_requirements_of_the_extras():
    assert tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"] == extras.REQUIREMENTS


def test_the_install_page_lists_the_packages_that_set_up_brings_for_labs():
    rows = [line.split() for line in (ROOT / "scripts/programs.txt").read_text().splitlines() if line.startswith("labs")]
    page = (ROOT / "docs/reference/installation.md").read_text()
    assert rows and [package for row in rows for package in row[3:] if package != "-" and f"`{package}`" not in page] == []
