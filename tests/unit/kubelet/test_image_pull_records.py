"""An image that was pulled with credentials is only for pods that have credentials."""

import asyncio
import json
import shutil
import uuid
from unittest.mock import AsyncMock

import pytest

from moorings_core.kubernetes.kubelet.credential_providers import PodIdentities
from moorings_core.kubernetes.kubelet.image_manager import ImageManager, ImageNotReady
from moorings_core.ports.cluster import KubeletConfig, Timing
from moorings_core.ports.runtime import Credentials, ImageInfo, RuntimeFailure, StoredImage

from .test_credential_providers import PROVIDER, answer, providers

IMAGE = ImageInfo("sha256:1", (), 0, "")
OWNER = Credentials("owner", "spring-tide")
COLLEAGUE = Credentials("colleague", "neap-tide")


class Node:
    """A runtime with a registry that has one image, and an image manager on it."""

    def __init__(self, directory):
        self.accepted = {OWNER, COLLEAGUE}
        self.names = ("private:1",)
        self.has_image = asyncio.Event()
        self.may_answer = asyncio.Event()
        self.may_answer.set()
        self.start_agent(directory)

    def start_agent(self, directory):
        self.manager = ImageManager(self, Timing(), records=directory)

    async def image(self, name):
        return IMAGE if self.has_image.is_set() else None

    async def images(self):
        return [StoredImage(IMAGE.id, self.names, 1, False)] if self.has_image.is_set() else []

    async def pull(self, name, credentials=None):
        if credentials not in self.accepted:
            raise RuntimeFailure("UNKNOWN", "401 Unauthorized")
        self.has_image.set()
        await self.may_answer.wait()

    async def run(self, *credentials, policy="IfNotPresent", image="private:1", uid=""):
        container = {"image": image, "imagePullPolicy": policy}
        pod = {"metadata": {"uid": uid or uuid.uuid4().hex}}
        try:
            await self.manager.ensure(container, lambda *event: None, pod, AsyncMock(return_value=credentials))
        except ImageNotReady as error:
            return error.reason
        return "runs"


@pytest.fixture
def node(tmp_path):
    return Node(tmp_path)


async def test_a_private_image_needs_credentials_also_after_a_restart(node, tmp_path):
    assert await node.run(OWNER) == "runs"
    node.start_agent(tmp_path)
    assert await node.run() == await node.run(Credentials("owner", "wrong")) == await node.run(image=IMAGE.id) == "ErrImagePull"
    assert await node.run(policy="Never") == "ErrImageNeverPull"
    assert await node.run(COLLEAGUE) == "runs"
    node.accepted.clear()
    assert await node.run(OWNER) == await node.run(COLLEAGUE, policy="Never") == "runs", "known credentials need no registry"
    assert not any(OWNER.password in file.read_text() for file in tmp_path.glob("*/*"))


async def test_a_container_restarts_after_its_secret_is_gone(node):
    assert await node.run(OWNER, uid="a") == await node.run(uid="a") == "runs"


async def test_a_preloaded_image_stays_open_after_a_pull_with_credentials(node):
    node.has_image.set()
    assert await node.run(OWNER, policy="Always") == await node.run(policy="Never") == "runs"


async def test_the_nameless_remains_of_a_removed_image_are_not_preloaded(node):
    node.has_image.set()
    node.names = ()
    assert [await node.run(OWNER, policy="Always"), await node.run()] == ["runs", "ErrImagePull"]


async def test_an_image_that_is_loaded_after_a_failed_pull_is_open(node):
    assert await node.run(Credentials("owner", "wrong")) == "ErrImagePull"
    node.has_image.set()
    assert await node.run(policy="Never") == "runs"


async def test_an_anonymous_pull_opens_an_image(node):
    node.accepted.add(None)
    assert await node.run(OWNER) == await node.run() == await node.run(policy="Never") == "runs"


async def test_an_image_is_private_before_its_pull_returns_and_after_a_crash_then(node, tmp_path, tmp_path_factory):
    node.may_answer.clear()
    pull = asyncio.create_task(node.run(OWNER))
    await node.has_image.wait()
    at_crash = shutil.copytree(tmp_path, tmp_path_factory.mktemp("crash") / "records")
    assert await node.run() == "ErrImagePull"
    node.may_answer.set()
    assert await pull == "runs"
    node.start_agent(at_crash)
    assert [await node.run(), await node.run(OWNER)] == ["ErrImagePull", "runs"]


async def test_a_damaged_record_keeps_the_image_private(node, tmp_path):
    await node.run(OWNER)
    (record,) = tmp_path.glob("pulled/*")
    record.write_bytes(b"\xff\0")
    assert [await node.run(), await node.run(OWNER)] == ["ErrImagePull", "runs"]


async def test_a_private_name_of_a_preloaded_image_needs_credentials_and_the_loaded_name_does_not(node):
    node.has_image.set()
    node.names = ("docker.io/library/loaded:1",)
    assert await node.run(OWNER, policy="Always") == "runs"
    assert [await node.run(), await node.run(image="loaded:1", policy="Never")] == ["ErrImagePull", "runs"]


@pytest.mark.parametrize(("with_tokens", "outcome"), [("other.org", "runs"), ("a.example", "ErrImagePull")])
async def test_a_provider_s_image_is_open_unless_pod_tokens_are_used_for_it(node, tmp_path, monkeypatch, with_tokens, outcome):
    monkeypatch.setattr(PodIdentities, "of", AsyncMock(return_value=None))
    providers(tmp_path, f"echo '{answer(cacheDuration='0s')}'")
    tokens = {"serviceAccountTokenAudience": "registry", "cacheType": "Token", "requireServiceAccount": True}
    second = PROVIDER | {"name": "second", "matchImages": [with_tokens], "tokenAttributes": tokens}
    file = tmp_path / "config.yaml"
    file.write_text(json.dumps({"providers": [PROVIDER, second]}))
    config = KubeletConfig(image_credential_provider_config=str(file), image_credential_provider_bin_dir=str(tmp_path))
    node.manager = ImageManager(node, Timing(), config, AsyncMock(), tmp_path)
    node.accepted = {Credentials("me", "secret")}
    assert await node.run(image="a.example/x") == "runs"
    (tmp_path / "plugin").unlink()
    assert await node.run(image="a.example/x") == outcome
