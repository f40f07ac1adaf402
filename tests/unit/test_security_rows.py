"""Every row of `moorings cis` has tests by the marker `security` (`make security` runs them); here are those without another home."""

import base64
import hashlib
import io
import json
import re
import subprocess
import sys
import tarfile
import tomllib
import zipfile
from pathlib import Path

import pytest

from moorings_core.base.scheme.custom_resources.value_validation import validate
from moorings_core.health.cis import source_code
from moorings_core.health.cis.rows import ROWS
from moorings_core.kubernetes.store import backup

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
async def test_the_installed_source_passes_its_row_even_where_the_lint_is_silenced():
    assert (await source_code.unsafe_calls(None)).startswith("no shell, pickle or unsafe YAML")


@pytest.mark.security(18)
def test_python_packages_are_pinned_by_digest_and_go_modules_by_version():
    packages = [each for each in tomllib.loads((TESTS.parent / "uv.lock").read_text())["package"] if "registry" in each["source"]]
    files = [file for each in packages for file in (each.get("sdist"), *each.get("wheels", ())) if file]
    assert len(files) >= len(packages) > 20 and [file for file in files if not file.get("hash", "").startswith("sha256:")] == []
    assert not [file.name for file in TESTS.parent.glob("scripts/*.sh") if re.search(r"@(latest|main|master)\b", file.read_text())]


@pytest.mark.security(18)
def test_uv_is_pinned_by_digest():
    assert "--require-hashes -r scripts/uv-requirements.txt" in (TESTS.parent / "scripts/setup.sh").read_text()
    assert re.search(r"^uv==[\d.]+ \\\n +--hash=sha256:", (TESTS.parent / "scripts/uv-requirements.txt").read_text(), re.MULTILINE)


@pytest.mark.slow
@pytest.mark.security(18)
def test_set_up_ends_at_a_go_tool_chain_with_another_checksum_and_unpacks_nothing(tmp_path):
    script = (TESTS.parent / "scripts/setup.sh").read_text()
    version, pinned = (re.search(rf"^{name}=(\S+)", script, re.MULTILINE)[1] for name in ("GO_TOOLCHAIN", "GO_TOOLCHAIN_SUM"))
    file, name = tmp_path / f"golang.org/toolchain/@v/{version}.zip", f"golang.org/toolchain@{version}/bin/go"
    file.parent.mkdir(parents=True)
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr(name, b"other")
    (tmp_path / "scripts").symlink_to(TESTS.parent / "scripts")
    (tmp_path / ".venv").symlink_to(sys.prefix)

    def find_go(checksum):
        function = re.search(r"^find_go\(\) \{.*?^\}", script, re.MULTILINE | re.DOTALL)[0]
        variables = {"PATH": str(tmp_path), "GOPROXY": tmp_path.as_uri(), "GO_TOOLCHAIN": version, "GO_TOOLCHAIN_SUM": checksum}
        command = ["/bin/sh", "-c", f"{function}; find_go || echo skipped"]
        return subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)

    refused = find_go(pinned)
    assert refused.returncode == 1 and f"expected {pinned}" in refused.stderr and not (tmp_path / "build").exists()
    listing = f"{hashlib.sha256(b'other').hexdigest()}  {name}\n".encode()
    assert find_go(f"h1:{base64.b64encode(hashlib.sha256(listing).digest()).decode()}").returncode == 0
    assert (tmp_path / "build/go/bin/go").read_bytes() == b"other"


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
