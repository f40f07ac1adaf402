"""What `moorings upgrade plan` finds."""

import json

from moorings_core.base.release import VERSION
from moorings_core.clusters.upgrades import upgrade_findings as findings
from moorings_core.kubernetes.api.identity_lease import ADDRESS, STATUS
from moorings_core.ports import network


def server(address, **status):
    marks = {ADDRESS: address, STATUS: json.dumps(status)} if status else {ADDRESS: address}
    return {"metadata": {"annotations": marks}, "spec": {"renewTime": "now"}}


def node(name, version="", ready="True", **annotations):
    status = {"nodeInfo": {"kubeletVersion": f"v1.37.2+moorings{version}"}, "conditions": [{"type": "Ready", "status": ready}]}
    return {"metadata": {"name": name, "annotations": annotations}, "status": status}


def in_the_way(found):
    return [each.text for each in found if each.advice]


def test_mixed_versions_are_named_and_only_what_is_behind_has_a_step():
    servers, nodes = (
        [server("a", version="0.5.0"), server("b", version=VERSION)],
        [node("m", f".{VERSION}"), node("n", ".0.10.0"), node("o", ready="Unknown")],
    )
    assert [each.text for each in findings.versions(servers, nodes)] == [
        f"0.5.0, upgrade to {VERSION}: a",
        f"{VERSION}, as this release: b",
        f"{VERSION}, as this release: m",
        f"0.10.0, which is later than {VERSION}: n",
        f"unknown, upgrade to {VERSION}: o",
        "not Ready: o",
    ]
    assert in_the_way(findings.versions(servers, nodes)) == [f"0.10.0, which is later than {VERSION}: n", "not Ready: o"]
    assert [each.text.partition(":")[0] for each in findings.steps(servers, nodes)][1:] == [
        "one at a time on a",
        "one at a time on n, o",
    ]


def test_a_lab_is_upgraded_by_one_command():
    assert [each.text for each in findings.steps([server("a")], [node("n")], is_lab=True)][1:] == ["in a lab: moorings up LAB"]


def test_a_later_format_is_in_the_way():
    assert in_the_way(findings.formats([server("a")])) == []
    assert in_the_way(findings.formats([server("a", formats={"sqlite": 2})])) == ["sqlite has the version 2, which this release can't read"]


def test_swaps_and_moves_are_in_the_way_until_they_end():
    nodes = [node(name, **{network.ACCEPTS: accepts, network.SENDS: "vxlan"}) for name, accepts in (("a", "routed,vxlan"), ("b", "vxlan"))]
    moves = [{"metadata": {"name": phase, "namespace": "x"}, "status": {"phase": phase}} for phase in ("Copying", "Completed")]
    assert in_the_way(findings.under_way({"metadata": {}}, nodes, moves)) == [
        "the network is being swapped on a",
        "volumes are moving: x/Copying",
    ]
