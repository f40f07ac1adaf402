import json
from datetime import UTC, datetime

from moorings_core.kubernetes.api.endpoint_reconciler import Liveness
from moorings_core.kubernetes.api.identity_lease import ADDRESS, STATUS, live_servers


def lease(address: str, age: float) -> dict:
    renewed = datetime.fromtimestamp(1_000_000 - age, UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    return {"metadata": {"annotations": {ADDRESS: address} if address else {}}, "spec": {"renewTime": renewed}}


def test_only_servers_with_a_recent_lease_are_endpoints():
    leases = [lease("192.0.2.2", 5), lease("192.0.2.1", 39), lease("192.0.2.3", 41), lease("", 1), {"metadata": {}}]
    assert live_servers(leases, 1_000_000) == ["192.0.2.1", "192.0.2.2"]


def test_servers_with_the_same_address_are_one_endpoint():
    assert live_servers([lease("192.0.2.1", 1), lease("192.0.2.1", 2)], 1_000_000) == ["192.0.2.1"]


def renewing(address, count, period=1.0):
    status = json.dumps({"renewTime": str(count), "period": period})
    return {"metadata": {"name": address, "annotations": {ADDRESS: address, STATUS: status}}, "spec": {"renewTime": str(count)}}


def test_a_server_leaves_the_endpoints_after_three_missed_renewals_whatever_its_clock_says_and_comes_back_with_one():
    liveness = Liveness()
    seen = [liveness.observe([renewing("a", count)], ["a"], 1) for count in (5, 4, 4, 4, 4, 4, 3)]
    assert [len(each) for each in seen] == [1, 1, 1, 1, 0, 0, 1]


def test_a_server_that_starts_does_not_add_one_that_is_long_gone():
    liveness = Liveness()
    assert [liveness.observe([renewing("a", count)], [], 1) for count in (1, 1, 2)] == [set(), set(), {"a"}]
