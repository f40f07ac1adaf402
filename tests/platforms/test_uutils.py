"""uutils in place of GNU's coreutils, as in Ubuntu from 25.10 on. The version is that of this machine's package."""

import os
import subprocess

import pytest

from . import scripts

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]
EXEC = f"""
env --version | grep -v GNU
test "$(moorings exec {scripts.LAB}/two -- hostname)" = two
moorings exec {scripts.LAB}/two -- grep -x 'SigIgn:.0*' /proc/self/status
moorings exec {scripts.LAB}/two -- no-such-program || test $? = 127
"""


def test_a_lab_passes_and_commands_run_in_its_nodes(tmp_path):
    subprocess.run("apt-get download -qq rust-coreutils && dpkg -x *.deb tree", shell=True, cwd=tmp_path, check=True, timeout=300)
    (tmp_path / "bin").mkdir()
    for link in (tmp_path / "tree/usr/lib/cargo/bin/coreutils").iterdir():
        (tmp_path / "bin" / link.name).symlink_to(tmp_path / "tree/usr/bin/coreutils")
    variables = os.environ | {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
    subprocess.run(
        ["env", "--default-signal", "sh", "-c", scripts.checked(also=EXEC)],
        executable="/usr/bin/env",
        env=variables,
        check=True,
        timeout=800,
    )
