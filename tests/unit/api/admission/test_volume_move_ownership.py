"""Only the controller of VolumeMoves marks objects as its own."""

import pytest

from moorings_core.base.component_helpers.volume_marks import MOVE
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.errors import Forbidden
from moorings_testing.builders import claim, pod

LABEL = {"labels": {MOVE: "1"}}
OWNER = {"ownerReferences": [{"apiVersion": "storage.moorings.dev/v1alpha1", "kind": "VolumeMove", "name": "move", "uid": "1"}]}
pytestmark = pytest.mark.parametrize(("resource", "build"), [(PODS, pod), (PERSISTENT_VOLUME_CLAIMS, claim)])


@pytest.fixture
def controllers(api):
    return LocalClient(api.core, User("system:kube-controller-manager"))


@pytest.mark.parametrize("marks", [LABEL, OWNER, LABEL | OWNER])
async def test_users_cannot_set_the_marks(api, resource, build, marks):
    with pytest.raises(Forbidden, match="controller of VolumeMoves"):
        await api.client.create(resource, build("a", metadata=marks))
    await api.client.create(resource, build("a"))
    with pytest.raises(Forbidden, match="controller of VolumeMoves"):
        await api.client.patch(resource, "a", "default", {"metadata": marks})


async def test_the_label_is_not_taken_from_a_workloads_template(controllers, resource, build):
    with pytest.raises(Forbidden, match="controller of VolumeMoves"):
        await controllers.create(resource, build("a", metadata=LABEL))


async def test_only_controllers_remove_the_marks(api, controllers, resource, build):
    await controllers.create(resource, build("a", metadata=LABEL | OWNER))
    await api.client.patch(resource, "a", "default", {"metadata": {"labels": {"other": "label"}}})
    orphan = {"metadata": {"ownerReferences": None}}
    with pytest.raises(Forbidden, match="controller of VolumeMoves"):
        await api.client.patch(resource, "a", "default", orphan)
    await controllers.patch(resource, "a", "default", orphan)
