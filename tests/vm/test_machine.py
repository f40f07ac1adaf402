"""The exit code of the virtual machine is that of its command."""

import subprocess
import sys

import pytest

from tests.gates.suite import ROOT
from tests.vm import machine


@pytest.mark.timeout(300)
@pytest.mark.parametrize(("command", "code"), [("exit 0", 0), ("exit 3", 3), ("busybox poweroff -f", 1)])
def test_the_virtual_machine_fails_with_its_command_and_when_it_ends_early(command, code):
    script = f"grep -q {machine.WORD} /proc/cmdline && {command}"
    result = subprocess.run([sys.executable, "-m", "tests.vm", "sh", "-c", script], cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == code, result.stdout + result.stderr
