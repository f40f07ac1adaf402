"""What a resize of one pod means for those that wait for room."""

import types

from moorings_core.kubernetes.kubelet.allocation_manager import AllocationManager
from moorings_core.kubernetes.kubelet.pod_state import PodState

from .builders import container, observed, pod

NODE = types.SimpleNamespace(allocatable={"cpu": "2", "memory": "1Gi"})


def asking(cpu, name="main", **fields):
    return pod(container(name, resources={"requests": {"cpu": cpu}}), **fields)


async def test_who_waits_for_room_is_tried_again_once_another_pod_has_less():
    """Source: upstream's pkg/kubelet/kubelet.go, HandlePodReconcile."""
    quiet = types.SimpleNamespace(event=lambda *words: None, limit=lambda *words: None)
    tried, others = [], [asking("1500m")]
    resizer = AllocationManager(None, None, quiet, NODE, quiet, lambda uid: others, lambda: tried.append("again"))
    had = {"containerStatuses": [{"name": "main", "resources": {"requests": {"cpu": "400m"}}, "allocatedResources": {"cpu": "400m"}}]}
    state = PodState()
    waits = resizer.grant(asking("600m", status=had), state)
    assert await resizer.apply(waits, observed(), state) and state.resizing.pending
    assert not tried
    less = resizer.grant(asking("100m", status=had), state)
    assert await resizer.apply(less, observed(), state) is None
    assert await resizer.apply(less, observed(), state) is None
    assert tried == ["again"]


def test_pods_that_wait_for_room_have_their_turn():
    """Priority first, then guaranteed pods, then who waits longest. Source: upstream's sortPendingResizes."""
    quiet = types.SimpleNamespace(event=lambda *words: None, limit=lambda *words: None)
    there = [asking("1500m")]
    resizer = AllocationManager(None, None, quiet, NODE, quiet, lambda uid: there, lambda: None)
    had = {"containerStatuses": [{"name": "main", "resources": {"requests": {"cpu": "100m"}}, "allocatedResources": {"cpu": "100m"}}]}
    all_ = {"cpu": "1", "memory": "9Mi"}
    whole = pod(container("main", resources={"requests": all_, "limits": all_}), status=had)
    waiting = [(asking("1", status=had), PodState()), (asking("1", status=had), PodState()), (whole, PodState())]
    first = asking("1", status=had)
    first["spec"]["priority"] = 1000
    waiting.append((first, PodState()))
    for each in waiting:
        resizer.grant(*each)
    assert all(state.resizing.pending for _, state in waiting)
    granted = []
    resizer.grant = lambda pod, state: granted.append(next(i for i, each in enumerate(waiting) if each[1] is state))
    resizer.grant_waiting(reversed(waiting))
    assert granted == [3, 2, 0, 1]
