"""Network swaps in a lab with the ipvs proxy. `python -m tests.vm swaps` runs this where the kernel has no IPVS."""

import pytest

from moorings_core.kernel.ipvs import MISSING, is_there

from .network_lab import NetworkLab
from .services_lab import cluster_file, services_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1500), pytest.mark.skipif(not is_there(), reason=MISSING)]


def test_connections_through_ipvs_survive_network_swaps(tmp_path):
    with services_lab(tmp_path, cluster_file("ipvs")) as lab:
        net = NetworkLab(lab, 2)
        with net.lossless():
            for backend in ("routed", "vxlan"):
                assert net.swap(backend, timeoutSeconds=400)["notes"] == ["probes passed on 2 paths between nodes"]
