"""Agents of the last release know only the cluster file, and still follow a swap of the proxy by name."""

import sys
from pathlib import Path

import pytest

from tests.upgrades import release
from tests.upgrades.linked_lab import lab_of_release, restart

from .services_lab import NODES, cluster_file, lossless_traffic, proxy_tables, refusal

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]


def test_a_released_agent_follows_names_and_other_swaps_are_refused(tmp_path):
    with lab_of_release(tmp_path, cluster_file(), release.SECOND) as lab:
        for node in ("server", "node-2"):
            restart(lab, tmp_path, node, Path(sys.prefix))
        with lossless_traffic(lab):
            for backend, table in (("ebpf", "moorings_ebpf"), ("nftables", "moorings_proxy")):
                lab.moorings("swap", "proxy", backend)
                lab.wait_for("the old proxy is gone", lambda table=table: all(proxy_tables(lab, node) == {table} for node in NODES))
        for words in (("proxy", "external"), ("proxy", "ebpf", "-p", "podSockets=true"), ("dns", "builtin", "--allow-queries-from=::/0")):
            assert "node-1: its agent is of an earlier release" in refusal(lab, *words)
