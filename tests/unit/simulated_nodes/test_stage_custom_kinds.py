"""Stages that select and apply custom kinds. The kind is called Node, as one of Longhorn is, and must not pass for the built-in one."""

from __future__ import annotations

from dataclasses import replace

import pytest

from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from moorings_core.ports.objects import Resource

from .support import failure, names, only, seen, simulating
from .test_stages import all_of, stage

STORED = Resource("example.org", "v1", "nodes", "Node", True)
OBJECT = {"apiVersion": "example.org/v1", "kind": "Node", "metadata": {"name": "a", "namespace": "default"}}
MISSING = "is not built in, and no CustomResourceDefinition serves it"


def definition(scope="Namespaced", **version):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    common = {"served": True, "schema": schema, "subresources": {"status": {}}} | version
    versions = [{"name": name, "storage": name == "v1", **common} for name in ("v1", "v2")]
    spec = {"group": "example.org", "scope": scope, "names": {"plural": "nodes", "kind": "Node"}, "versions": versions}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "nodes.example.org"},
        "spec": spec,
    }


def finishing(kind="Node", **more):
    """Return a stage for the version that is not the stored one."""
    selector = all_of("self.apiVersion == 'example.org/v2' && !has(self.status)")
    return stage(
        resourceRef={"apiGroup": "example.org/v2", "kind": kind}, selector=selector, next={"statusTemplate": "phase: Done", **more}
    )


def applying():
    template = "{apiVersion: example.org/v2, kind: Node, metadata: {name: {{ .metadata.name }} }}"
    return stage(resourceRef={"kind": "Node"}, steps=[{"apply": {"template": template}}])


async def test_stages_follow_a_definition_that_comes_and_goes(served):
    async with simulating(served, stages=[finishing()]):
        await failure(served, f"stage s: spec.resourceRef: example.org/v2 Node {MISSING}")
        for scope, resource in (("Namespaced", STORED), ("Cluster", replace(STORED, namespaced=False))):
            await served.https.create(CUSTOM_RESOURCE_DEFINITIONS, definition(scope))
            await served.https.create(resource, OBJECT)
            await seen(served, resource, "a", lambda obj: obj.get("status") == {"phase": "Done"})
            others = await names(served, CUSTOM_RESOURCE_DEFINITIONS) - {"nodes.example.org"}
            await served.https.delete(CUSTOM_RESOURCE_DEFINITIONS, "nodes.example.org")
            await only(served, CUSTOM_RESOURCE_DEFINITIONS, *others)


async def test_an_apply_step_waits_for_its_definition(served):
    async with simulating(served, stages=[applying()]):
        await failure(served, f"steps[0].apply: example.org/v2 Node {MISSING}")
        await served.https.create(CUSTOM_RESOURCE_DEFINITIONS, definition("Cluster"))
        await only(served, replace(STORED, namespaced=False), "sim-1", "sim-2")


@pytest.mark.parametrize(("kind", "words"), [("Noed", "did you mean example.org/v2 Node?"), ("Node", "has no subresource status")])
async def test_what_the_definition_lacks_is_an_event(served, kind, words):
    await served.https.create(CUSTOM_RESOURCE_DEFINITIONS, definition(subresources={}))
    await served.https.create(STORED, OBJECT)
    async with simulating(served, stages=[finishing(kind)]):
        await failure(served, words)
