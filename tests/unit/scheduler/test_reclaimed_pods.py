"""A pod on reclaimed resources takes no attachment, claim or device that an ordinary pod could have to wait for."""

import pytest

from moorings_core.base.component_helpers.reclaimed import MILLICPU, PODS
from moorings_core.client.resources import CSI_NODES, NODES, PERSISTENT_VOLUME_CLAIMS, STORAGE_CLASSES
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.volumes.reclaimed_pods import ATTACH_LIMITED

from .objects import node, pod
from .test_volume_filter import LATE, WANTED, using


def cluster(limit=None, mode="ReadWriteOnce"):
    scheduler, one = OfflineScheduler(), node("n")
    one["status"]["allocatable"] |= {MILLICPU: "1000", PODS: "10"}
    scheduler.add(NODES, [one])
    scheduler.add(STORAGE_CLASSES, [LATE])
    scheduler.add(CSI_NODES, [{"metadata": {"name": "n"}, "spec": {"drivers": [{"name": "example.org", "allocatable": {"count": limit}}]}}])
    scheduler.add(PERSISTENT_VOLUME_CLAIMS, [{"metadata": {"name": "c", "namespace": "d"}, "spec": WANTED | {"accessModes": [mode]}}])
    return scheduler


def reclaimed(**spec):
    made = pod("reclaimed", **spec)
    made["spec"]["containers"][0]["resources"]["requests"] = {MILLICPU: "100"}
    return made


def test_it_may_have_a_volume_that_counts_against_no_limit():
    assert cluster().schedule(reclaimed(volumes=using("c"))).result.node == "n"


@pytest.mark.parametrize(("given", "words"), [({"limit": 1}, ATTACH_LIMITED), ({"mode": "ReadWriteOncePod"}, "ReadWriteOncePod claim")])
def test_what_only_few_pods_can_have_is_left_to_ordinary_ones(given, words):
    scheduler = cluster(**given)
    assert words in scheduler.schedule(reclaimed(volumes=using("c"))).message()
    assert scheduler.schedule(pod(volumes=using("c"))).result.node == "n"


def test_it_gets_no_devices():
    assert "can't have resource claims" in cluster().schedule(reclaimed(resourceClaims=[{"name": "c", "resourceClaimName": "c"}])).message()
