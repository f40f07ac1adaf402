"""A swap of the proxy that a server of the last release leads, with one agent of each release."""

import sys
from pathlib import Path

import pytest

from tests.upgrades.linked_lab import lab_of_release, restart

from .services_lab import NODES, cluster_file, lossless_traffic, proxy_tables

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]


def test_a_released_agent_and_a_new_one_follow_a_released_server(tmp_path):
    with lab_of_release(tmp_path, cluster_file()) as lab:
        restart(lab, tmp_path, "node-2", Path(sys.prefix))
        with lossless_traffic(lab):
            for backend, table in (("ebpf", "moorings_ebpf"), ("nftables", "moorings_proxy")):
                lab.moorings("swap", "proxy", backend)
                lab.wait_for("the old proxy is gone", lambda table=table: all(proxy_tables(lab, node) == {table} for node in NODES))
