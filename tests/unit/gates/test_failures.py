"""Each gate fails when it should, and passes otherwise."""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.conformance import __main__ as conformance
from tests.conformance import lists
from tests.conformance.suite import Outcome
from tests.gates import __main__ as runner
from tests.gates import job_queue
from tests.gates.expected_skips import is_expected
from tests.gates.job_queue import Job
from tests.gates.suite import ROOT
from tests.vm import machine

from moorings_core.kernel import ipvs

PROJECT = """
[tool.mypy]
files = ["shop"]
[tool.importlinter]
root_package = "shop"
contracts = [{name = "layers", type = "layers", layers = ["shop.high", "shop.low"]}]
"""
CI_STEPS = [
    "tests.gates quick",
    "tests.gates all vm/ipvs",
    "tests.conformance.programs",
    "tests.conformance --quick",
    "tests.gates ci --started=",
]


def run(*command, cwd, **variables):
    environment = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", **variables}
    return subprocess.run(command, cwd=cwd, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def script(file, text):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"#!/bin/sh\n{text}\n")
    file.chmod(0o755)


def fails(monkeypatch, main, *words):
    monkeypatch.setattr(sys, "argv", ["runner", *words])
    try:
        main()
    except SystemExit as end:
        return bool(end.code)
    return False


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    root = tmp_path_factory.mktemp("project")
    (root / "pyproject.toml").write_text(PROJECT)
    (root / "shop").mkdir()
    (root / "shop/__init__.py").touch()
    (root / "shop/high.py").touch()
    (root / "part").mkdir()
    (root / "part/moorings_shop").symlink_to(root / "shop")  # where the style rules look
    return root


@pytest.mark.parametrize(
    ("source", "code", "message"),
    [
        pytest.param("x = 1\n", 0, "1 kept", id="clean"),
        pytest.param("import os\n", 2, "F401", id="ruff"),
        pytest.param("x  =  1\n", 2, "reformat", id="format"),
        pytest.param("A, B = 1, 2\n", 2, "one constant per line", id="style"),
        pytest.param('x: int = ""\n', 2, "[assignment]", id="mypy"),
        pytest.param("from shop import high\n\nx = high\n", 2, "1 broken", id="import-linter"),
    ],
)
def test_make_lint(project, source, code, message):
    (project / "shop/low.py").write_text(source)
    result = run("make", "-f", ROOT / "Makefile", "lint", cwd=project, PYTHONPATH=str(ROOT))
    assert (result.returncode, message in result.stdout) == (code, True), result.stdout


@pytest.mark.parametrize("broken_step", [*CI_STEPS, "mkdocs build --strict", "nothing"])
def test_ci_fails_with_each_of_its_steps(tmp_path, broken_step):
    shutil.copy(ROOT / "Makefile", tmp_path)
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    script(tmp_path / "scripts/setup.sh", "")
    script(tmp_path / ".venv/bin/python", f'echo "$MOORINGS_LAB_EGRESS $*"; case "$*" in *"{broken_step}"*) exit 1; esac')
    shutil.copy(tmp_path / ".venv/bin/python", tmp_path / ".venv/bin/uv")
    result = run(".ci/run", cwd=tmp_path, PATH=f"{tmp_path}/.venv/bin:{os.environ['PATH']}", MOORINGS_LAB_EGRESS="open")
    assert (result.returncode == 0) == (broken_step == "nothing"), result.stdout
    assert all(f"closed -m {step}" in result.stdout for step in CI_STEPS if broken_step in (step, "nothing"))


def test_every_runner_closes_its_labs():
    program = "import os, tests.vm; print(os.environ['MOORINGS_LAB_EGRESS'])"
    assert run(sys.executable, "-c", program, cwd=ROOT, MOORINGS_LAB_EGRESS="open").stdout == "closed\n"


@pytest.mark.parametrize(
    ("source", "failure"),
    [
        ("def test(): pass", ""),
        ("def test(): pytest.skip('the temporary directory is on btrfs')", ""),
        ("def test(): assert False", "1 failed"),
        ("def test(): pytest.skip('no tool')", "unexpected skip: no tool"),
        ("@pytest.mark.skip('no tool')\ndef test(): pass", "unexpected skip: no tool"),
        ("pytest.importorskip('absent')", "unexpected skip: could not import"),
        ("@pytest.mark.xfail\ndef test(): assert False", "unexpected xfail"),
        ("", "no tests ran"),
    ],
)
def test_a_lane_of_pytest(tmp_path, monkeypatch, capsys, source, failure):
    (tmp_path / "test_validation.py").write_text(f"import pytest\n{source}\n")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    command = [sys.executable, "-m", "pytest", "-p", "tests.gates.skip_plugin", f"--rootdir={tmp_path}", str(tmp_path)]
    monkeypatch.setattr(runner.quick, "unit_lanes", lambda: [Job("first", shlex.join(command), 120), Job("last", "true", 120)])
    monkeypatch.setattr(job_queue, "RESULTS", tmp_path)
    assert fails(monkeypatch, runner.main, "unit") == bool(failure)
    assert failure in capsys.readouterr().out


@pytest.mark.parametrize("plugin", ["skip_plugin", "timeout_plugin", "quarantine"])
def test_this_run_has_the_plugins_of_the_gates(pytestconfig, plugin):
    assert pytestconfig.pluginmanager.has_plugin(f"tests.gates.{plugin}")


def test_a_backend_can_not_excuse_itself_from_its_contract(monkeypatch):
    assert not is_expected("tests/contracts/proxy/test_nftables.py::TestNftables::test", "the proxy backend nftables can't work here")
    assert not is_expected("tests/contracts/storage/test_drivers.py::TestBtrfs::test", "the driver does not offer CREATE_DELETE_SNAPSHOT")
    monkeypatch.setattr(machine, "is_inside", lambda: True)
    assert not is_expected("tests/contracts/proxy/test_ipvs.py::TestIpvs::test", ipvs.MISSING)


@pytest.mark.parametrize(
    ("first", "others", "is_failure"),
    [("passed", "passed", False), ("failed", "passed", True), ("not run", "passed", True), ("not run", "not run", True)],
)
def test_the_quick_conformance_specs(monkeypatch, tmp_path, first, others, is_failure):
    monkeypatch.setattr(conformance.programs, "build", lambda _: None)
    monkeypatch.setattr(conformance.suite, "names", lambda more: sorted(lists.lines(lists.PASSING)))
    monkeypatch.setattr(conformance, "_run", lambda specs, *_: dict.fromkeys(specs, Outcome(others)) | {specs[0]: Outcome(first)})
    assert fails(monkeypatch, conformance.main, "--quick") == is_failure
    (tmp_path / "empty.txt").touch()
    monkeypatch.setattr(conformance, "QUICK", tmp_path / "empty.txt")
    assert fails(monkeypatch, conformance.main, "--quick")


@pytest.mark.parametrize(("listed", "code"), [("test_a.py::test_b", 0), ("test_a.py::test_b[1]", 1), ("test_a.py::test_other", 1)])
def test_only_failures_in_quarantine_do_not_count(tmp_path, listed, code):
    (tmp_path / "test_a.py").write_text("import pytest\n@pytest.mark.parametrize('n', [1, 2])\ndef test_b(n): assert False\n")
    (tmp_path / "conftest.py").write_text(f"from tests.gates.quarantine import *\nQUARANTINE[{listed!r}] = 'a cause'\n")
    result = run(sys.executable, "-m", "pytest", cwd=tmp_path, PYTHONPATH=str(ROOT), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    assert result.returncode == code, result.stdout


def test_a_test_that_hangs_still_fails_at_its_stretched_limit(tmp_path):
    (tmp_path / "test_a.py").write_text("import signal\ndef test():\n    while True: signal.pause()\n")
    command = [sys.executable, "-m", "pytest", "-p", "pytest_timeout", "-p", "tests.gates.timeout_plugin", "--timeout=0.1"]
    command += ["-o", "timeout_func_only=true"]  # so short a limit would otherwise also interrupt pytest's own report
    result = run(*command, cwd=tmp_path, PYTHONPATH=str(ROOT), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    assert (result.returncode, "Failed: Timeout" in result.stdout) == (1, True), result.stdout


LOSES_THE_CLEANUP = """
import os, pathlib

def test_passes(tmp_path):
    (tmp_path.parents[1] / "garbage-old").mkdir()
    rmdir = os.rmdir

    def after_another_runs_lock(path, **options):
        pathlib.Path(path, ".lock").touch()
        rmdir(path, **options)

    os.rmdir = after_another_runs_lock
"""


@pytest.mark.slow
def test_a_run_passes_when_another_deletes_the_same_old_directory(tmp_path):
    (tmp_path / "test_it.py").write_text(LOSES_THE_CLEANUP)
    options = ["-c", ROOT / "pyproject.toml", "--rootdir=.", "--confcutdir=.", "-p", "no:cacheprovider"]
    done = run("pytest", *options, "test_it.py", cwd=tmp_path, PYTEST_DEBUG_TEMPROOT=str(tmp_path))
    assert "Directory not empty" in done.stdout
    assert done.returncode == 0, done.stdout
