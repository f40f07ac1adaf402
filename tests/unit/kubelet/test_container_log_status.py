"""The run selected by `kubectl logs`. Source: upstream's pkg/kubelet/kubelet_pods_test.go, TestValidateContainerLogStatus."""

import pytest

from moorings_core.kubernetes.kubelet.container_runs import run_of
from moorings_core.ports.errors import BadRequest

from .builders import observed, pod, run

ENDED = run(state="exited", code=1)
BACK_OFF = {"waiting": {"reason": "CrashLoopBackOff"}}


def found(state, seen, previous=False):
    status = {"containerStatuses": [{"name": "main", "state": state}]}
    return run_of(pod(), status, seen, "main", previous=previous).state.attempt


@pytest.mark.parametrize(
    ("reason", "text"),
    [
        ("ErrImagePull", "image can't be pulled"),
        ("ImagePullBackOff", "trying and failing to pull image"),
        ("CreateContainerConfigError", "CreateContainerConfigError"),
        ("PodInitializing", "PodInitializing"),
    ],
)
@pytest.mark.parametrize("seen", [observed(), observed(run(state="created"))])
def test_a_container_that_never_ran_says_what_it_waits_for(reason, text, seen):
    with pytest.raises(BadRequest, match=f'container "main" in pod "p" is waiting to start: {text}'):
        found({"waiting": {"reason": reason}}, seen)


def test_the_latest_run_is_meant_unless_the_previous_is_asked_for():
    seen = observed(run(attempt=1), ENDED)
    assert (found({"running": {}}, seen), found({"running": {}}, seen, previous=True)) == (1, 0)


def test_a_container_that_waits_for_its_second_run_has_a_previous_one():
    assert found(BACK_OFF, observed(ENDED), previous=True) == 0


@pytest.mark.parametrize(("state", "seen"), [({"running": {}}, observed(run())), ({"terminated": {}}, observed(ENDED))])
def test_a_first_run_has_none_before_it(state, seen):
    with pytest.raises(BadRequest, match='previous terminated container "main" in pod "p" not found'):
        found(state, seen, previous=True)
