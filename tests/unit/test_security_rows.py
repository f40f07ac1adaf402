"""Every row of `moorings cis` has tests by the marker `security` (`make security` runs them); here are those without another home."""

import hashlib
import io
import json
import re
import subprocess
import sys
import tarfile
import tomllib
from pathlib import Path

import pytest

from moorings_core.cli.cis import ROWS
from moorings_core.scheme.custom_resources.value_validation import validate
from moorings_core.store import backup

TESTS = Path(__file__).parents[1]
UNSAFE = {
    "S602": "import subprocess\n\nsubprocess.run(input(), shell=True)\n",
    "S301": "import pickle\n\npickle.loads(input().encode())\n",
    "S506": "import yaml\n\nyaml.load(input())\n",
}


def test_every_row_has_a_test():
    source = "".join(file.read_text() for file in TESTS.rglob("test_*.py"))
    marks = re.findall(r"^@pytest.mark.security\((.*)\)", source, re.MULTILINE)
    assert {int(row) for mark in marks for row in mark.split(",")} == set(range(1, len(ROWS) + 1))


@pytest.mark.security(18)
@pytest.mark.parametrize("rule", UNSAFE)
def test_the_lint_refuses_a_shell_pickle_and_unsafe_yaml(rule):
    command = [sys.executable, "-m", "ruff", "check", "--no-cache", "--stdin-filename", "core/moorings_core/new.py", "-"]
    done = subprocess.run(command, input=UNSAFE[rule], cwd=TESTS.parent, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and rule in done.stdout


@pytest.mark.security(18)
def test_python_packages_are_pinned_by_digest_and_go_modules_by_version():
    packages = [each for each in tomllib.loads((TESTS.parent / "uv.lock").read_text())["package"] if "registry" in each["source"]]
    files = [file for each in packages for file in (each.get("sdist"), *each.get("wheels", ())) if file]
    assert len(files) >= len(packages) > 20 and [file for file in files if not file.get("hash", "").startswith("sha256:")] == []
    assert not [file.name for file in TESTS.parent.glob("scripts/*.sh") if re.search(r"@(latest|main|master)\b", file.read_text())]


@pytest.mark.security(15)
def test_a_pattern_that_would_backtrack_for_ever_is_matched():
    assert validate("a" * 100_000 + "b", {"type": "string", "pattern": "^(a+)+$"})


@pytest.mark.security(16)
@pytest.mark.parametrize("name", ["../escaped", "a/../../escaped", "/escaped"])
def test_a_backup_with_a_path_outside_of_its_directory_is_refused(name):
    file, about = io.BytesIO(), {"format": backup.FORMAT, "sha256": hashlib.sha256().hexdigest()}
    with tarfile.open(fileobj=file, mode="w:gz") as archive:
        for each, content in {"backup.json": json.dumps(about).encode(), "objects": b"", f"{backup.KEYS}/{name}": b"x"}.items():
            backup._add(archive, each, content)
    with pytest.raises(backup.BadBackup, match="outside its directory"):
        backup.read(io.BytesIO(file.getvalue()))
