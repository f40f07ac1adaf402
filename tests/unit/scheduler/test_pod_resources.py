"""Effective resources of a pod, also during an in-place resize."""

from moorings_core.kubernetes.scheduler.state.pod_resources import allocated_resources, pod_resources
from moorings_testing import builders

SMALL, GREAT = {"cpu": "100m", "memory": "64Mi"}, {"cpu": "300m", "memory": "32Mi"}


def pod(requests, allocated=None):
    """Return a pod whose container asks for something and was granted something."""
    status = {"containerStatuses": [{"name": "main", "allocatedResources": allocated}]} if allocated else {}
    return builders.pod(requests=requests) | {"status": status}


def test_a_pod_being_resized_counts_the_greater_of_requested_and_allocated():
    taken = pod_resources(pod(GREAT, SMALL)).requests
    assert (taken["cpu"], taken["memory"]) == (300, 64 << 20)


def test_only_resources_being_resized_are_reported_as_allocated():
    assert allocated_resources(pod(GREAT, SMALL)) == {"main": SMALL}
    assert allocated_resources(pod(SMALL, SMALL)) == allocated_resources(pod(SMALL)) == {}


def test_a_pod_with_allocated_equal_to_requested_counts_its_requests():
    assert pod_resources(pod(SMALL, SMALL)) == pod_resources(pod(SMALL))
