"""The ranges of a created cluster change, although its servers' own files keep those that it was created with."""

import pytest

from tests.e2e.swaps.ranges_lab import NEW, SERVICES, SHOP

from .metal import metal, wheel_with_startup_code

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]
SERVER = {"address": "host-1", "roles": ["server", "node"]}
RANGES = {"network": {"podCIDRs": [NEW]}, "services": {"CIDRs": [SERVICES, "10.97.0.0/24"]}}


def prefixes(addresses):
    return {address.rsplit(".", 2)[0] for address in addresses}


def test_a_replaced_range_outlasts_an_upgrade_and_serves_a_new_host(tmp_path):
    with metal(2) as hosts:
        hosts.describe([SERVER])
        hosts.moorings("cluster create --no-check")
        hosts.write("/root/shop.yaml", SHOP, "host-1")
        hosts.kubectl("apply -f /root/shop.yaml")
        hosts.kubectl("rollout status deployment/web --timeout=180s")

        hosts.describe([SERVER], **RANGES)
        hosts.moorings("apply")
        assert prefixes(pod["status"]["podIP"] for pod in hosts.items("pods").values()) == {"10.70"}

        hosts.moorings(f"cluster bundle /root/next --add {wheel_with_startup_code(tmp_path, 'next', 'pass')}")
        hosts.moorings("cluster upgrade --bundle /root/next --no-check")
        hosts.describe([SERVER, {"address": "host-2"}], **RANGES)
        hosts.moorings("apply")
        assert prefixes(node["spec"]["podCIDR"] for node in hosts.items("nodes").values()) == {"10.70"}
        assert "service: ok" in hosts.moorings("cluster create")
        assert hosts.moorings("apply").endswith("the cluster already matches the file\n")
