"""The proxy `ebpf` keeps the contract of proxies."""

import pytest
from tests.contracts.proxy.with_tables import ProxyWithTables

from moorings_core.kernel import bpf
from moorings_proxy.ebpf.pinned_programs import PinnedPrograms
from moorings_testing import netlab

pytestmark = pytest.mark.netns


class TestEbpf(ProxyWithTables):
    backend = "ebpf"

    @pytest.fixture
    def cgroup(self, lab):
        with netlab.cgroup(lab) as name:
            yield name
            PinnedPrograms(bpf.cgroups() / name).remove()
