"""Image volumes: the content of an image, mounted read-only. Source: KEP-4639."""

import asyncio
from functools import partial
from pathlib import Path

from moorings_core.client.events import EventRecorder
from moorings_core.kernel import mounts
from moorings_core.kubernetes.kubelet.image_manager import ImageManager
from moorings_core.kubernetes.kubelet.image_pull_secrets import PullSecrets
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import Runtime

PLUGIN = "kubernetes.io~image"


def holds_image(path: str) -> bool:
    """Whether a volume's path is that of an image: containers must have it read-only, for it may be the very layer of the image."""
    return PLUGIN in Path(path).parts


class ImageVolumes:
    """The image volumes of one node."""

    def __init__(self, runtime: Runtime, images: ImageManager, secrets: PullSecrets, events: EventRecorder) -> None:
        self._runtime, self._images, self._secrets, self._events = runtime, images, secrets, events

    async def setup(self, pod: Object, volume: Object, directory: Path) -> str:
        """Fetch a volume's image as its policy says, and mount it; return where. Raises ImageNotReady, RuntimeFailure, OSError."""
        path, source = directory / "volumes" / PLUGIN / volume["name"], volume["image"]
        if await asyncio.to_thread(mounts.is_mount_point, path):
            return str(path)
        wanted = {"image": source["reference"], "imagePullPolicy": source.get("pullPolicy", "IfNotPresent")}
        shown = partial(self._secrets.credentials, pod, source["reference"])
        image = await self._images.ensure(wanted, partial(self._events.event, pod), pod, shown)
        path.mkdir(parents=True, exist_ok=True)
        await self._runtime.mount_image(image.id, path)
        return str(path)

    async def teardown(self, directory: Path) -> None:
        """Take the image volumes of a pod back. Raises RuntimeFailure."""
        for path in (directory / "volumes" / PLUGIN).glob("*"):
            if await asyncio.to_thread(mounts.is_mount_point, path):
                await self._runtime.unmount_image(path)
