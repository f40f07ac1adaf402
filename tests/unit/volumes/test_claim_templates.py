"""A StatefulSet is created again only if that will work, and only if the move has deleted it."""

import pytest

from moorings_core.client.resources import STATEFUL_SETS, VALIDATING_ADMISSION_POLICIES, VALIDATING_ADMISSION_POLICY_BINDINGS, VOLUME_MOVES
from moorings_core.ports.errors import ApiError, Forbidden
from moorings_core.volumes.controllers.moves import records
from moorings_testing import claim, pod, until

from .move_scenes import Scene

TEMPLATE = {"metadata": {"labels": {"app": "db"}}, "spec": pod("db")["spec"]}
STATEFUL_SET = {
    "metadata": {"name": "db", "namespace": "default"},
    "spec": {
        "selector": {"matchLabels": {"app": "db"}},
        "template": TEMPLATE,
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim("data", storage_class="fast")["spec"]}],
    },
}


@pytest.fixture
async def scene(api):
    """A move that has switched to the class `slow`, and has recorded the StatefulSet."""
    scene = await Scene(api).create()
    await scene.client.create(STATEFUL_SETS, STATEFUL_SET)
    moved = await scene.bound("data-db-0")
    sides = {"source": {"volume": "gone", "node": "n1"}, "target": {"volume": moved["spec"]["volumeName"], "node": "n1"}}
    await scene.move(moved, {"updateTemplate": True}, phase="Resuming", **sides)
    await scene.step("move")
    assert "statefulSet" in (await scene.client.get(VOLUME_MOVES, "move", "default"))["status"]
    return scene


async def test_one_that_its_user_has_deleted_stays_deleted(scene):
    await scene.client.delete(STATEFUL_SETS, "db", "default", propagation="Background")
    assert (await scene.reconcile())["phase"] == "Completed"
    assert (await scene.client.list(STATEFUL_SETS)).items == []


async def test_one_that_would_be_refused_is_kept(scene):
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["statefulsets"]}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "false", "message": "needs a team"}]}
    await scene.client.create(VALIDATING_ADMISSION_POLICIES, {"metadata": {"name": "teams"}, "spec": policy})
    binding = {"metadata": {"name": "teams"}, "spec": {"policyName": "teams", "validationActions": ["Deny"]}}
    await scene.client.create(VALIDATING_ADMISSION_POLICY_BINDINGS, binding)

    async def is_in_force():
        with pytest.raises(ApiError) as refusal:
            await scene.controller_client.try_create(STATEFUL_SETS, STATEFUL_SET)
        return "needs a team" in str(refusal.value)

    await until(is_in_force, "the policy is in force")
    before = await scene.client.get(STATEFUL_SETS, "db", "default")
    assert "keeps its claim template: the API would not accept it again" in (await scene.reconcile())["message"]
    assert await scene.client.get(STATEFUL_SETS, "db", "default") == before


@pytest.mark.parametrize(("used", "is_refused"), [("2Gi", False), ("2049Mi", True)])
def test_a_quota_refuses_a_successor_only_if_it_is_exceeded_already(used, is_refused):
    figures = f"requested: pods=1,requests.storage=1Gi, used: pods=1,requests.storage={used}, limited: pods=1,requests.storage=2Gi"
    assert bool(records.refusal(Forbidden(f'statefulsets.apps "db" is forbidden: exceeded quota: q, {figures}'))) is is_refused
