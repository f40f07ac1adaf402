"""The in-process client does what the one over HTTPS does."""

import pytest

from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.client import Patch

CONFIGURATION = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"a": "1"}}


@pytest.mark.parametrize("in_batch", [False, True])
async def test_server_side_apply_goes_under_the_components_name_forced(api, in_batch):
    """As `HttpClient.patch` does; without a field manager the API refuses to apply."""

    async def apply(user, configuration):
        client = LocalClient(api.core, User(user))
        if in_batch:
            (result,) = await client.commit([Patch(CONFIG_MAPS, "default", "c", configuration, "apply")])
            return result
        return await client.patch(CONFIG_MAPS, "c", "default", configuration, type="apply")

    assert (await apply("system:one", CONFIGURATION))["data"] == {"a": "1"}
    applied = await apply("two", CONFIGURATION | {"data": {"a": "2"}})
    assert applied["data"] == {"a": "2"}
    managers = {entry["manager"]: entry["operation"] for entry in applied["metadata"]["managedFields"]}
    assert managers == {"two": "Apply"}
