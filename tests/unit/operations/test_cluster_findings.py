"""What `moorings cluster status` says needs attention."""

from datetime import UTC, datetime, timedelta

import pytest

from moorings_core.health import cluster_findings as findings
from moorings_core.ports.cluster import BackupsConfig

NOW = datetime(2030, 1, 1, tzinfo=UTC)


def attention(found):
    return [finding.text for finding in found if finding.advice]


def test_a_server_whose_lease_is_old_is_named():
    def lease(address, seconds):
        renewed = (NOW - timedelta(seconds=seconds)).isoformat()
        return {"metadata": {"name": address, "annotations": {"moorings.dev/address": address}}, "spec": {"renewTime": renewed}}

    assert attention(findings.servers([lease("a", 5), lease("b", 60)], NOW)) == ["b is silent since 2029-12-31T23:59:00Z"]


def test_failing_checks_of_the_server_are_named():
    assert attention(findings.store("etcd", "[+]ping ok\n[-]etcd failed: full\n", "a")) == ["a is not ready: etcd failed: full"]


def test_each_problem_of_a_node_is_named():
    def node(name, annotations=None, **conditions):
        status = {"conditions": [{"type": kind, "status": value, "message": "why"} for kind, value in conditions.items()]}
        return {"metadata": {"name": name, "annotations": annotations}, "spec": {}, "status": status}

    nodes = [
        node("a", Ready="True"),
        node("b", Ready="Unknown"),
        node("c", {"moorings.dev/proxy-error": "ipvs"}, Ready="True", DiskPressure="True"),
    ]
    assert attention(findings.nodes(nodes)) == ["b is not Ready: why", "c has DiskPressure", "c: ipvs"]


@pytest.mark.parametrize(("days", "warnings"), [(31, 0), (29, 1)])
def test_certificates_need_attention_in_their_last_month(days, warnings):
    ends = {"ca.crt": NOW.timestamp() + 9e7, "server.crt": NOW.timestamp() + days * 86400}
    assert len(attention(findings.certificates(ends, "s", NOW))) == warnings


@pytest.mark.parametrize(
    ("newest", "texts"),
    [
        (None, ["the store is not backed up"]),
        (0, ["no backup has been created yet"]),
        (-4000, []),
        (-9000, ["the newest is 150 minutes old"]),
    ],
)
def test_backups_need_attention_when_two_are_missed(newest, texts):
    assert attention(findings.backups(BackupsConfig(), newest and NOW.timestamp() + newest, "s", NOW)) == texts
