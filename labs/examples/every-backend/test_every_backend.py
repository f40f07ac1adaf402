"""No request fails while all pods of a Service are replaced, whichever backends carry it. `pytest -s` shows the figures."""

from pathlib import Path

import pytest

PROXIES = ["nftables", "ebpf"]  # ebpf needs clang: see `moorings doctor`
if Path("/proc/net/ip_vs").exists():  # after `modprobe ip_vs`
    PROXIES.append("ipvs")


@pytest.mark.lab_backends(network=["vxlan", "routed", "underlay"], proxy=PROXIES)
def test_a_rolling_restart_loses_no_request(make_lab, lab_backends):
    lab = make_lab(Path(__file__).parent)
    lab.wait_ready("visitor")
    old_pods = lab.kubectl("get", "pods", "-l", "app=shop", "-o", "name").stdout.split()

    with (
        lab.load("http://shop/", source="client", rate=20, timeout=5, expect="shop-") as outside,
        lab.load("http://shop/", source="pod/visitor", rate=20, timeout=5, expect="shop-") as inside,
        lab.load("dns:///shop", source="pod/visitor", rate=20, timeout=5) as dns,
    ):
        lab.kubectl("rollout", "restart", "deploy/shop")
        lab.kubectl("rollout", "status", "deploy/shop")
        lab.kubectl("wait", "--for=delete", "--timeout=60s", *old_pods)
        outside.wait_answers(20)

    print(lab_backends, outside, inside, dns, sep="\n")
    for load in (outside, inside, dns):
        assert load.failures == []
        assert load.held_rate
