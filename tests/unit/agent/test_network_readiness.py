"""When the pod network keeps a node NotReady."""

import pytest

from moorings_core.processes.agent.network_readiness import NetworkReadiness

NOT_STARTED = "the pod network has not started"


def node(ready, boot_id):
    return {"status": {"conditions": [{"type": "Ready", "status": ready}], "nodeInfo": {"bootID": boot_id}}}


@pytest.mark.parametrize("registered", [{}, node("True", "earlier"), node("Unknown", "this"), node("False", "this")])
def test_a_node_waits_until_its_network_first_serves(registered):
    answers = iter([False, True, False])
    readiness = NetworkReadiness(lambda: next(answers))
    readiness.resume(registered, "this")
    readiness.set_failure("")
    assert [readiness.problem() for _ in range(3)] == [NOT_STARTED, "", ""]


def test_a_restarted_agent_leaves_its_node_ready_unless_the_network_fails():
    readiness = NetworkReadiness(lambda: False)
    readiness.resume(node("True", "this"), "this")
    assert readiness.problem() == ""
    readiness.set_failure("OSError: no space")
    assert readiness.problem() == "the pod network failed: OSError: no space"
