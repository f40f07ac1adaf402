"""The restart rule RestartAllContainers: exit codes that count, and which containers are killed and started."""

from moorings_core.base.backoff import Backoff
from moorings_core.kubernetes.kubelet import restart_all_containers
from moorings_core.kubernetes.kubelet.pod_actions import KillContainer, RestartHistory, StartContainer, compute_pod_actions, finished_phase
from moorings_core.kubernetes.kubelet.pod_status import View, pod_status

from .builders import container, observed, pod, run, sandbox, sidecar

RULES = [{"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [42, 137]}}]
SOURCE = container("source", restartPolicy="Never", restartPolicyRules=RULES)
POD = pod(SOURCE, container("other", restartPolicy="Never", restartPolicyRules=RULES), initContainers=[container("init"), sidecar("side")],
          restartPolicy="Never")  # fmt: skip
FIRST = (run("init", "exited", started=1, finished=2), run("source", "exited", 42, started=3, finished=10))
KILLED = (run("side", "exited", 137, started=2.5, finished=10.5), run("other", "exited", 137, started=3, finished=10.5))
AGAIN = (run("init", "exited", attempt=1, started=11, finished=12), run("side", attempt=1, started=12))


def operations(*runs, memory=None, now=20.0, **more):
    seen = restart_all_containers.seen(POD, observed(*runs, **more))
    return list(compute_pod_actions(POD, seen, {}, memory or RestartHistory(), Backoff(10, 300), now).operations)


def status(*runs):
    view = View(restart_all_containers.seen(POD, observed(*runs)), {}, {}, RestartHistory(), (), "containerd", 20.0)
    return pod_status({**POD, "status": {"conditions": [{"type": "Initialized", "status": "True"}]}}, view)


def condition(found, kind):
    return next(c for c in found["conditions"] if c["type"] == kind)


def test_restart_all_kills_all_containers_before_any_starts():
    found = operations(*FIRST, run("side", started=2.5), run("other", started=3))
    assert {(o.name, o.grace) for o in found if isinstance(o, KillContainer)} == {("side", 0), ("other", 0)} and len(found) == 2


def test_everything_starts_again_in_order_with_the_next_attempt():
    assert operations(*FIRST, *KILLED) == [StartContainer("init", 1)]
    assert operations(*FIRST, *KILLED, AGAIN[0]) == [StartContainer("side", 1)]
    assert operations(*FIRST, *KILLED, *AGAIN) == [StartContainer("source", 1), StartContainer("other", 1)]


def test_containers_killed_by_restart_all_do_not_trigger_it_again():
    seen = restart_all_containers.seen(POD, observed(*FIRST, *KILLED))
    assert seen.cause is not None and seen.cause.state.name == "source"


def test_restart_all_can_repeat_with_back_off():
    memory, source = RestartHistory(), run("source", "exited", 42, attempt=1, started=13, finished=14)
    before = [*FIRST, *KILLED, AGAIN[0], source]
    operations(*FIRST, *KILLED, *AGAIN, memory=memory)
    assert {o.name for o in operations(*before, AGAIN[1], run("other", attempt=1, started=13), memory=memory)} == {"side", "other"}
    killed = [run(name, "exited", 137, attempt=1, started=13, finished=14.5) for name in ("side", "other")]
    third = [*before, *killed, run("init", "exited", attempt=2, started=15, finished=16), run("side", attempt=2, started=16)]
    assert operations(*third, memory=memory, now=20) == [StartContainer("other", 2)]
    assert operations(*third, memory=memory, now=25) == [StartContainer("source", 2), StartContainer("other", 2)]


def test_a_new_sandbox_starts_everything_anyway():
    sandboxes = [sandbox("s1", 1), sandbox("s0", ready=False)]
    assert restart_all_containers.seen(POD, observed(*FIRST, sandboxes=sandboxes)).cause is None


def test_a_pod_is_finished_by_its_last_runs():
    done = [run(name, "exited", attempt=1, started=13, finished=14) for name in ("source", "other")]
    assert finished_phase(POD, restart_all_containers.seen(POD, observed(*FIRST, *KILLED))) == ""
    assert finished_phase(POD, restart_all_containers.seen(POD, observed(*FIRST, *KILLED, *AGAIN, *done))) == "Succeeded"


def test_restart_all_sets_its_condition():
    ending = status(*FIRST, run("side", started=2.5), run("other", started=3))
    assert condition(ending, "AllContainersRestarting")["status"] == "True"
    found = status(*FIRST, *KILLED)
    assert condition(found, "AllContainersRestarting")["status"] == "False"
    assert condition(found, "Initialized")["status"] == "True", "a pod that was initialized stays so"
    source, other = found["containerStatuses"]
    assert (
        source["state"]
        == other["state"]
        == {"waiting": {"reason": restart_all_containers.WAITING, "message": restart_all_containers.WAITING_TEXT}}
    )
    assert source["lastState"]["terminated"]["exitCode"] == 42 and source["lastState"]["terminated"]["reason"] == "Error"
    assert other["lastState"]["terminated"]["reason"] == restart_all_containers.WAITING
    assert found["phase"] == "Running"
