"""The proxy `ipvs` keeps the contract of proxies."""

import pytest
from tests.contracts.proxy.with_tables import ProxyWithTables

pytestmark = pytest.mark.netns


class TestIpvs(ProxyWithTables):
    """Most kernels of virtual machines lack it: `make test-vm` runs this on one that has it, in software."""

    backend, thorough = "ipvs", False
    tracked = frozenset()  # the kernel forgets SCTP flows with the virtual server
