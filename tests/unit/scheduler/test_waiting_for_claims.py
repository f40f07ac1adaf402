"""Pods that wait for their claims, and what ends the wait."""

from moorings_core.kubernetes.scheduler.volumes.waiting_for_claims import PodsWaitingForBinding, PodsWaitingForClaims
from moorings_core.ports.objects import Key

ONE, TWO, POD, OTHER = Key("d", "one"), Key("d", "two"), Key("d", "pod"), Key("d", "other")


def claim(node="", bound=False, phase=""):
    annotations = {"volume.kubernetes.io/selected-node": node} if node else {}
    if bound:
        annotations["pv.kubernetes.io/bind-completed"] = "yes"
    status = {"phase": phase or ("Bound" if bound else "Pending")}
    return {"metadata": {"annotations": annotations}, "spec": {"volumeName": "pv"} if bound else {}, "status": status}


def test_a_pod_waits_until_all_of_its_claims_are_bound():
    held = PodsWaitingForBinding()
    held.put(POD, "n", [ONE, TWO])
    held.put(OTHER, "n", [TWO])
    assert held.changed(ONE, claim(), claim("n")) == []
    assert held.changed(ONE, claim("n"), claim("n", bound=True)) == []
    assert held.changed(TWO, claim("n"), claim("n", bound=True, phase="Pending")) == [], "its status says so last"
    assert held.changed(ONE, claim("n", bound=True), claim("n", bound=True)) == []
    assert held.changed(TWO, claim("n"), claim("n", bound=True)) == [POD, OTHER]
    assert held.changed(TWO, claim("n"), claim("n", bound=True)) == [], "once"


def test_a_removed_selected_node_ends_the_wait():
    held = PodsWaitingForBinding()
    held.put(POD, "n", [ONE, TWO])
    assert held.changed(ONE, claim(), claim()) == [], "the choice is on its way here"
    assert held.changed(ONE, claim(), claim("n")) == []
    assert held.changed(ONE, claim("n"), claim()) == [POD]
    assert held.changed(TWO, claim("n"), claim("n", bound=True)) == []


def test_a_deleted_claim_or_pod_ends_the_wait():
    held = PodsWaitingForBinding()
    held.put(POD, "n", [ONE])
    held.put(OTHER, "n", [ONE])
    held.drop(OTHER)
    held.drop(OTHER)
    assert held.changed(ONE, claim("n"), None) == [POD]


def test_a_pod_added_again_waits_for_its_latest_claims():
    held = PodsWaitingForBinding()
    held.put(POD, "n", [ONE])
    held.put(POD, "m", [TWO])
    assert held.changed(ONE, claim("n"), None) == []
    assert held.changed(TWO, claim("m"), claim("m", bound=True)) == [POD]


def test_a_pod_is_scheduled_again_when_its_claim_is_created_and_when_it_is_bound():
    awaited, pod = PodsWaitingForClaims(), POD
    awaited.put(pod, ONE)
    assert awaited.changed(ONE, None, claim()) == {pod}
    awaited.put(pod, ONE)
    assert not awaited.changed(ONE, claim(), claim()), "nothing that it waits for"
    assert awaited.changed(ONE, claim(), claim(bound=True)) == {pod}
    awaited.put(pod, ONE)
    awaited.drop(pod, ["one"])
    assert not awaited.changed(ONE, None, claim())
