"""Writes of stages that impersonate are authorized and admitted as the user's."""

from __future__ import annotations

from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, CONFIG_MAPS, PODS
from moorings_core.ports.client import Create
from moorings_core.ports.errors import BadRequest
from moorings_core.processes.server.stage_access import StageToken
from moorings_testing import pod

from .support import config, failure, in_phase, simulating
from .test_stages import config_map, stage, where

ANN, PENDING = {"username": "ann"}, where(".status.phase", "In", "Pending")
MAP = "{apiVersion: v1, kind: ConfigMap, metadata: {name: of-both-nodes, namespace: default}}"


async def allow(api, verb, resource):
    metadata, rule = {"name": f"ann-{verb}"}, {"apiGroups": ["*"], "resources": [resource], "verbs": [verb]}
    await api.client.create(CLUSTER_ROLES, {"metadata": metadata, "rules": [rule]})
    binding = {"roleRef": {"kind": "ClusterRole", **metadata}, "subjects": [{"kind": "User", "name": "ann"}]}
    await api.client.create(CLUSTER_ROLE_BINDINGS, {"metadata": metadata, **binding})


async def test_a_status_is_patched_once_its_user_may_and_other_writes_go_on(served):
    run = {"statusTemplate": "phase: Running"}
    for name in "ab":
        await served.client.create(PODS, pod(name, "default", node="sim-1", labels={"stage": name}))
    nexts = {"a": run | {"statusPatchAs": ANN}, "b": run}
    stages = [stage(name, selector=PENDING | {"matchLabels": {"stage": name}}, next=nexts[name]) for name in nexts]
    async with simulating(served, stages=stages):
        await failure(served, 'pods "a" is forbidden: User "ann" cannot patch resource "pods/status"')
        await in_phase(served, "b", "Running")
        await allow(served, "patch", "pods/status")
        await in_phase(served, "a", "Running")


async def test_an_apply_step_creates_and_patches_as_its_user(served):
    async with simulating(served, stages=[stage(resourceRef={"kind": "Node"}, steps=[config_map(impersonation=ANN, template=MAP)])]):
        await failure(served, 'User "ann" cannot create resource "configmaps"')
        await allow(served, "create", "configmaps")
        await failure(served, 'User "ann" cannot patch resource "configmaps"')


async def test_admission_sees_the_user(served):
    """Ann may patch roles, but not give them more rights than she has."""
    await allow(served, "patch", "clusterroles")
    widen = {"patch": {"template": "rules: [{apiGroups: [''], resources: [pods], verbs: [get]}]", "impersonation": ANN}}
    roles = {"apiGroup": CLUSTER_ROLES.api_version, "kind": "ClusterRole"}
    async with simulating(served, stages=[stage(resourceRef=roles, selector=where(".metadata.name", "In", "ann-patch"), steps=[widen])]):
        await failure(served, 'user "ann" (groups=["system:authenticated"]) is attempting to grant')


async def test_a_name_that_a_header_would_change_is_not_sent(served):
    for user in ("", " ", "ann\r\nImpersonate-Group: admins"):
        (result,) = await served.https.commit_as(user, [Create(CONFIG_MAPS, {"metadata": {"name": "a", "namespace": "default"}})])
        assert isinstance(result, BadRequest)


def test_without_stages_there_is_no_token():
    assert not StageToken(config()).users
