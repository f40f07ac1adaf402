"""LVM, LUKS and NFS, which need Debian's kernel in QEMU: `python -m tests.vm storage FILE`."""

import pytest

from tests.e2e.storage.driver_process import DriverProcess
from tests.vm import machine, nfs_server, packages

from .host import Host


@pytest.fixture(scope="session")
def lvm_installed():
    packages.install_lvm()


@pytest.fixture(scope="session")
def export():
    return nfs_server.start()


@pytest.fixture
def host(lvm_installed, tmp_path_factory):
    host = Host(tmp_path_factory.mktemp("disks"))
    yield host
    host.close()


@pytest.fixture
async def drivers(tmp_path_factory):
    """Return a function that starts `moorings csi` with a pool and NAME=VALUE parameters."""
    started = []

    async def start(pool, *parameters, crash_at=""):
        driver = DriverProcess(tmp_path_factory.mktemp("d"), pool)
        driver.more = [word for parameter in parameters for word in ("--parameter", parameter)]
        driver.timeout = 240
        started.append(driver)
        await driver.start(crash_at)
        return driver

    yield start
    for driver in reversed(started):
        await driver.close()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if not machine.is_inside():
        pytest.skip("Debian's kernel has the device-mapper and NFS: make test-all AREA=vm")
