"""For all tests: property tests are seeded, and never judged by time, which says more about the machine than about the code."""

import inspect
import signal

import pytest
from hypothesis import settings

from tests.support import packages
from tests.support.etcd_process import Etcd

pytest_plugins = ["tests.gates.quarantine", "tests.gates.skip_plugin", "tests.gates.timeout_plugin", "tests.gates.verdict"]

if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:  # as in a shell's background job; the programs that tests interrupt would inherit it
    signal.signal(signal.SIGINT, signal.default_int_handler)

settings.register_profile("seeded", deadline=None, derandomize=True)
settings.register_profile("quick", deadline=None, derandomize=True, max_examples=10)  # of `make test` and `make unit`
settings.register_profile("random", deadline=None, derandomize=False)
settings.load_profile("seeded")


@pytest.fixture
def etcd(tmp_path):
    """An etcd of one test."""
    etcd = Etcd(tmp_path)
    etcd.start()
    yield etcd
    etcd.stop()


@pytest.fixture
def installed_file_disks(tmp_path):
    """The package of `tests.support.file_disks`, which this process finds, and those that have the directory on Python's path."""
    from tests.support import file_disks

    site = tmp_path / "site"
    packages.install(site, "file_disks", inspect.getsource(file_disks), file_disks.ENTRY_POINTS)
    with packages.importable(site):
        yield site
