"""What set-up asks of a package manager. tests/e2e/install runs it with the real apt."""

import shutil
import subprocess
from pathlib import Path

import pytest

PROGRAMS = "labs present-tool install present-deb present-rpm\nlabs absent-tool install absent-deb absent-rpm\n"


def set_up(directory, managers, user=0, manager='echo "$*" >>calls', search=()):
    """Run set-up where package managers only record their arguments; return its result and their install calls."""
    shutil.copytree(Path(__file__).parents[2] / "scripts", directory / "scripts")
    (directory / "scripts/programs.txt").write_text(PROGRAMS)
    (directory / "bin").mkdir()
    (directory / "calls").touch()
    for name in ["awk", "cat", "dirname", "env", "grep", "mkdir", "mktemp", "rm", "setsid", "sort", "uname", "xargs", "echo"]:
        (directory / "bin" / name).symlink_to(shutil.which(name))
    for name, body in ({"present-tool": "", "uv": "", "id": f"echo {user}"} | dict.fromkeys(managers, manager)).items():
        (directory / "bin" / name).write_text(f"#!/bin/sh\n{body}\n")
        (directory / "bin" / name).chmod(0o755)
    variables = {"PATH": ":".join(map(str, [*search, directory / "bin"]))}
    result = subprocess.run([directory / "scripts/setup.sh"], env=variables, capture_output=True, text=True, start_new_session=True)
    return result, [line for line in (directory / "calls").read_text().splitlines() if line.startswith("install")]


@pytest.mark.parametrize(
    ("managers", "package", "guard"), [(["apt-get", "dpkg-query"], "absent-deb", "--no-remove"), (["dnf"], "absent-rpm", "obsoletes=0")]
)
def test_only_missing_programs_are_installed_and_the_result_is_checked(tmp_path, managers, package, guard):
    result, calls = set_up(tmp_path, managers)
    assert calls and all(package in call and guard in call and "present" not in call for call in calls)
    assert f"installing {package}" in result.stdout
    assert result.returncode == 1 and "still missing: absent-tool" in result.stderr


def test_without_root_the_command_is_printed(tmp_path):
    result, calls = set_up(tmp_path, ["apt-get", "dpkg-query"], user=1000)
    assert result.returncode == 1 and "sudo apt-get install --no-remove" in result.stderr and not calls


def test_ctrl_c_lets_dpkg_finish(tmp_path):
    interrupted_apt = '[ -z "$DEBIAN_FRONTEND" ] || { kill -INT -$PPID; echo installed >>calls; }'
    result, calls = set_up(tmp_path, ["apt-get", "dpkg-query"], manager=interrupted_apt)
    assert (result.returncode, calls) == (130, ["installed"])


@pytest.mark.parametrize(("project", "is_clone"), [("other clone", True), ("other project", False)])
@pytest.mark.parametrize("folder", [".venv/bin", "build/bin"])
def test_a_program_of_another_clone_does_not_count_as_installed(tmp_path, project, is_clone, folder):
    programs = tmp_path / project / folder
    programs.mkdir(parents=True)
    (programs / "absent-tool").touch(0o755)
    if is_clone:
        (tmp_path / project / "labs/moorings_labs").mkdir(parents=True)
    result, _ = set_up(tmp_path, ["apt-get", "dpkg-query"], search=[programs])
    assert ("installing absent-deb" in result.stdout) == is_clone
