"""The script that installs packages, with the real apt and dpkg."""

import fcntl
import socket
from pathlib import Path

import pytest

from moorings_core.clusters.lifecycle.apt import UNFINISHED_PACKAGES
from moorings_core.clusters.lifecycle.packages import install_script
from moorings_testing.waiting import until

from .private_apt import PrivateApt

pytestmark = pytest.mark.skipif(not Path("/usr/bin/apt-get").exists(), reason="this system has no apt")
SCRIPT = install_script(["runtime"])


@pytest.fixture
def apt(tmp_path: Path) -> PrivateApt:
    return PrivateApt(tmp_path)


@pytest.mark.parametrize("lock", ["lib/apt/lists/lock", "cache/apt/archives/lock", "lib/dpkg/lock-frontend", "lib/dpkg/lock"])
async def test_each_lock_is_awaited(apt: PrivateApt, lock: str) -> None:
    waiting = apt.root / "waiting"
    apt.add_program("bin/sleep", f"touch {waiting}")
    with (apt.root / "var" / lock).open("w") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        process = apt.start(SCRIPT)
        await until(lambda: waiting.exists() or process.poll() is not None)
    _, errors = process.communicate()
    assert process.returncode == 0, errors
    assert waiting.exists()
    assert apt.status() == "installed"


def test_a_lock_that_stays_is_reported(apt: PrivateApt, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("moorings_core.clusters.lifecycle.apt.LOCK_SECONDS", 0)
    with (apt.root / "var/lib/dpkg/lock-frontend").open("w") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        done = apt.run(install_script(["runtime"]))
    assert done.returncode
    assert "It is held by process" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("step", ["library.preinst", "runtime.preinst", "library.postinst", "runtime.postinst"])
def test_an_installation_is_completed_after_dpkg_was_killed(apt: PrivateApt, step: str) -> None:
    apt.add_program(step, 'rm "$0"; kill -KILL $PPID')
    apt.run("apt-get update; apt-get install --yes runtime")
    assert apt.run("dpkg --audit >&2").stderr
    done = apt.run(SCRIPT)
    assert done.returncode == 0, done.stderr
    assert apt.status() == "installed"


def test_a_package_that_was_unpacked_before_its_dependency_is_noticed_and_completed(apt: PrivateApt) -> None:
    apt.run(f"dpkg --unpack {apt.root}/runtime.deb")
    assert "runtime" in apt.run(UNFINISHED_PACKAGES).stdout.split()
    done = apt.run(SCRIPT)
    assert done.returncode == 0, done.stderr
    assert "runtime" not in apt.run(UNFINISHED_PACKAGES).stdout.split()


def test_an_unreachable_source_is_named(apt: PrivateApt) -> None:
    (apt.root / "etc/apt/apt.conf.d/retries").write_text('Acquire::Retries "0";')
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{refusing.getsockname()[1]}"
        (apt.root / "etc/apt/sources.list").write_text(f"deb {url} ./\n")
        done = apt.run(SCRIPT)
    assert done.returncode
    assert f"Failed to fetch {url}" in done.stderr
