"""What the pytest plugin decides before it makes a lab, in a user's own project."""

import os
import subprocess
import sys

import pytest

AS_NOBODY = """import os, pytest, tempfile
import moorings_labs.rootless.entry  # while still root: Python or the checkout may be in a folder that only root can enter
@pytest.fixture(scope="session", autouse=True)
def nobody():
    os.setresuid(65534, 65534, 0)
    with tempfile.TemporaryDirectory(dir="/tmp") as os.environ["PYTEST_DEBUG_TEMPROOT"]:
        yield
    os.setresuid(0, 0, 0)

def test_session(lab): pass
def test_own(make_lab): pass
def test_without_lab(): pass
"""
BAD_MARKERS = {
    'network=["vxlan", "vxlna"]': "no network backend 'vxlna'; installed:",
    'netwrok="vxlan"': "'netwrok' is not a port",
    "proxy=[]": "proxy lists no backend",
    '"vxlan"': "name the ports",
    'proxy={"backend": "ipvs", "params": {}}': "expected a name or",
}


def run_pytest(directory, *options, **variables):
    environment = {name: value for name, value in os.environ.items() if name not in ("JENKINS_URL", "TF_BUILD")} | variables
    command = [sys.executable, "-m", "pytest", "-q", "--strict-markers", "-p", "no:cacheprovider", *options]
    return subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(("ci", "code", "summary"), [("true", 1, "1 passed, 2 errors"), ("false", 0, "1 passed, 2 skipped")])
def test_without_root_lab_tests_fail_only_under_ci(tmp_path, ci, code, summary):
    (tmp_path / "test_mine.py").write_text(AS_NOBODY)
    result = run_pytest(tmp_path, "-rs", CI=ci)
    assert summary in result.stdout
    assert result.stdout.count("labs need root") >= 2
    assert result.returncode == code


def test_markers_multiply_and_wrong_ones_are_refused_at_collection(tmp_path):
    template = "import pytest\npytestmark = pytest.mark.lab_backends({})\n{}"
    for number, arguments in enumerate(BAD_MARKERS):
        (tmp_path / f"test_{number}.py").write_text(template.format(arguments, "def test(lab): pass"))
    (tmp_path / "test_no_lab.py").write_text(template.format('network="vxlan"', "def test(): pass"))
    closer = '@pytest.mark.lab_backends(proxy=["nftables", "ipvs"])\ndef test(make_lab): pass'
    (tmp_path / "test_good.py").write_text(template.format('network=["vxlan", "routed"], proxy="ebpf"', closer))
    output = run_pytest(tmp_path, "--collect-only").stdout
    for message in (*BAD_MARKERS.values(), "the test uses neither", "test[routed-ipvs]", "4 tests collected, 6 errors"):
        assert message in output


def test_the_pause_is_refused_with_xdist(tmp_path):
    assert "add -n 0" in run_pytest(tmp_path, "--lab-pause", "-n", "2").stderr


def test_make_lab_can_be_imported_without_the_plugin(tmp_path):
    (tmp_path / "conftest.py").write_text("from moorings_labs.pytest_plugin import make_lab")
    (tmp_path / "test_mine.py").write_text("def test(make_lab): make_lab('netwrok: {}')")
    assert "CommandFailed" in run_pytest(tmp_path, "--tb=line", PYTEST_DISABLE_PLUGIN_AUTOLOAD="1").stdout


def test_the_hooks_use_only_what_pluggy_1_0_has(pytestconfig):
    hooks = [hook for caller in vars(pytestconfig.hook).values() for hook in caller.get_hookimpls()]
    assert {hook.wrapper for hook in hooks if hook.function.__module__.startswith("moorings_")} == {False}
