"""What namespaces share: the ranks of hosts and the nodes' ports, also across restarts."""

from datetime import UTC, datetime

import pytest

from moorings_core.ports.objects import Key
from moorings_gateway.controller.host_ages import HostAges
from moorings_gateway.controller.node_ports import NodePorts

KEY = Key("team", "site")


def ingress(*hosts, created=2020, generation=2):
    metadata = {**KEY._asdict(), "creationTimestamp": f"{created}-01-01T00:00:00Z", "generation": generation}
    return {"metadata": metadata, "spec": {"rules": [{"host": host} for host in hosts]}}


def restart(obj, records, year):
    """Return the year from which each host counts, and the new records."""
    ages = HostAges()
    ages.restore([obj], records, datetime(year, 1, 1, tzinfo=UTC))
    return [int(ages.order(obj, rule["host"])[0][:4]) for rule in obj["spec"]["rules"]], {KEY: ages.record(KEY)}


@pytest.mark.parametrize("records", [{}, {KEY: ""}, {KEY: "", Key("a", "b"): "{}"}], ids=["first start", "upgrade", "interrupted upgrade"])
def test_hosts_without_a_record_count_from_the_creation(records):
    assert restart(ingress("a"), records, 2021)[0] == [2020]


def test_changes_while_the_controller_is_away_gain_no_rank():
    _, records = restart(ingress("a"), {}, 2021)
    _, records = restart(ingress("a", "b"), records, 2022)
    assert restart(ingress("a", "b", "c"), records, 2023)[0] == [2020, 2022, 2023]
    assert restart(ingress("a", "c", created=2024, generation=1), records, 2025)[0] == [2024, 2024]
    assert restart(ingress("a"), {Key("a", "b"): "{}"}, 2025)[0] == [2025]


def test_a_record_fits_into_an_annotation():
    assert len(restart(ingress(*map(str, range(7000))), {}, 2021)[1][KEY]) < 200_000


def test_one_namespace_leaves_node_ports_to_the_others():
    ports = NodePorts.of({})
    listeners = list(map(str, range(64)))
    assert sum(len(ports.assign(f"Gateway/greedy/{number}", listeners)) for number in range(40)) == 1000
    assert "nodePortsPerNamespace" in ports.shortage("greedy")
    assert len(ports.assign("Gateway/other/one", listeners)) == 64
    ports.assign("Gateway/greedy/0", listeners[3:])
    assert len(ports.assign("Gateway/greedy/39", listeners)) == 3


def test_a_lower_limit_takes_no_port_away():
    ports = NodePorts.of({"nodePortsPerNamespace": 1})
    ports.restore("Gateway/team/one", {"a": 28005, "b": 28006})
    assert ports.assign("Gateway/team/one", ["c", "a", "b"]) == {"a": 28005, "b": 28006}
    assert len(ports.assign("IngressFrontends//moorings", ["a", "b"])) == 2
