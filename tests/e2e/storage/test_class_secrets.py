"""A class whose Secret is missing: its claims say how to create it, and its volumes can still be deleted."""

from moorings_core.base.component_helpers.class_secrets import KEYS
from moorings_core.client.resources import EVENTS, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, SECRETS, STORAGE_CLASSES

from .agents import HOSTPATH, cluster


async def test_a_claim_waits_for_the_secret_and_its_volume_is_deleted_without_it():
    async with cluster() as agents:
        client = agents.client
        agents.hostpath(await agents.node("a"), "i-a")
        await agents.registered("a")
        prefix = "csi.storage.k8s.io/provisioner-secret-"
        await agents.declare(HOSTPATH, **{f"{prefix}name": "key", f"{prefix}namespace": "${pvc.namespace}"})
        await client.patch(STORAGE_CLASSES, "c", "", {"metadata": {"annotations": {KEYS: "word"}}})
        await agents.claim("data")

        async def is_advised():
            command = "kubectl create secret generic key -n d --from-file=word=FILE"
            return any(command in event["message"] for event in (await client.list(EVENTS)).items)

        async def is_deleted():
            return not await agents.names(PERSISTENT_VOLUMES)

        await agents.until(is_advised)
        await client.create(SECRETS, {"metadata": {"name": "key", "namespace": "d"}})
        await agents.until(lambda: agents.names(PERSISTENT_VOLUMES))
        await client.delete(SECRETS, "key", "d")
        await client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "d")
        await agents.until(is_deleted)
