"""Image manager: pulls container images by imagePullPolicy, with back-off after failures."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

from moorings_core.base.backoff import Backoff
from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.tasks import cancel_all
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import KubeletConfig, Timing
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, uid_of
from moorings_core.ports.runtime import Credentials, Download, ImageInfo, Runtime, RuntimeFailure, RuntimeUnreachable

from .image_pull_records import ImagePullRecords

if TYPE_CHECKING:
    from .credential_providers import CredentialProviders

INVALID = "InvalidImageName"
NO_NAME = "invalid reference format"
"""In the answer of every runtime to what is no name of an image. Source: github.com/distribution/reference, ErrReferenceInvalidFormat"""
FORGET_SECONDS = 600.0
"""How long after the end of its back-off a failure makes the next one longer"""
MAX_VERIFIED_USES = 1024
Tell = Callable[[Literal["Normal", "Warning"], str, str], None]
Shown = Callable[[], Awaitable[Sequence[Credentials]]]
"""What a registry may be shown, one after the other: asked for only where an image is pulled or private"""
LOOK_SECONDS = 5.0
# Seconds between two reports, twice as many each time: an object may have only so many events
REPORT_FIRST = 10.0
REPORT_MOST = 120.0

STALL_SECONDS = 600.0
"""So long nothing may arrive: a runtime reports no progress while it unpacks"""


class _Failure(NamedTuple):
    """How often in a row an image was not pulled, until when that is waited out (time.monotonic), the runtime's words, and the reason."""

    times: int
    until: float
    text: str
    reason: str


NEVER_FAILED = _Failure(0, 0.0, "", "")


async def _nothing() -> Sequence[Credentials]:
    return ()


class ImageNotReady(MooringsError):
    """The image is not here yet: reason ErrImagePull, ImagePullBackOff or ErrImageNeverPull; try again after `after` seconds."""

    def __init__(self, reason: str, message: str, after: float) -> None:
        super().__init__(message)
        self.reason, self.after = reason, after


class ImagePuller:
    """Image puller: limits how many pulls run at once, reports their progress, and ends those for which no data arrives any more."""

    def __init__(self, runtime: Runtime, config: KubeletConfig) -> None:
        most = 1 if config.serialize_image_pulls else config.max_parallel_image_pulls
        self._runtime, self._running = runtime, 0
        self._turn: AbstractAsyncContextManager[None] = asyncio.Semaphore(most) if most else nullcontext()

    async def pull(self, name: str, credentials: Credentials | None, report: Callable[[str], None]) -> None:
        """Pull an image when it is its turn; report gets a text about the progress. Raises RuntimeFailure."""
        async with self._turn:
            pulling = asyncio.create_task(self._runtime.pull(name, credentials) if credentials else self._runtime.pull(name))
            self._running += 1
            try:
                await self._follow(pulling, report)
                await pulling
            finally:
                self._running -= 1
                await cancel_all([pulling])

    async def _follow(self, pulling: asyncio.Task[str], report: Callable[[str], None]) -> None:
        """Return when a pull has ended, or the runtime can't tell of its progress: the kubelet has no deadline either."""
        moved = reported = time.monotonic()
        known: Mapping[str, Download] = {}
        pause = REPORT_FIRST
        while not (await asyncio.wait([pulling], timeout=LOOK_SECONDS))[0]:
            try:
                downloads, now = await self._runtime.downloads(), time.monotonic()
            except RuntimeFailure:
                continue
            if downloads is None:
                return
            moved, known = (moved if downloads == known else now), downloads
            if now - moved >= STALL_SECONDS:
                raise RuntimeFailure("DEADLINE_EXCEEDED", f"no data has arrived for {STALL_SECONDS:g}s")
            if downloads and now - reported >= pause:
                report(progress(downloads, self._running))
                reported = now
                pause = Backoff(REPORT_FIRST, REPORT_MOST).after(pause)


def progress(downloads: Mapping[str, Download], pulls: int) -> str:
    """Return how far the unfinished layers are; a runtime does not say which image they are for. Pure."""
    received, size = (sum(part) / (1 << 20) for part in zip(*downloads.values(), strict=True))
    shared = f", for the node's {pulls} pulls together" if pulls > 1 else ""
    return f"{received:.1f} of {size:.1f} MiB of {len(downloads)} unfinished layer{'s' * (len(downloads) > 1)}{shared}"


class ImageManager:
    """Brings images to this node."""

    def __init__(
        self,
        runtime: Runtime,
        timing: Timing,
        config: KubeletConfig | None = None,
        client: Client | None = None,
        records: Path | None = None,
    ) -> None:
        """client: for the tokens of credential providers; without one there are none of these.

        records: the directory that says which images are private; without one every pod may use every image on the node.
        """
        config = config or KubeletConfig()
        self._runtime, self._timing, self._puller = runtime, timing, ImagePuller(runtime, config)
        self._providers = _providers(config, client) if client else None
        self._failures: dict[tuple[str, str], _Failure] = {}
        """by pod's uid and image"""
        self._records = ImagePullRecords(runtime, records) if records else None
        self._verified = BoundedCache[tuple[str, str], None](MAX_VERIFIED_USES)
        """Pod uids and image IDs: a container restarts without the API and the registry, even if its Secret has changed"""

    async def ensure(self, container: Object, tell: Tell, pod: Object, shown: Shown = _nothing) -> ImageInfo:
        """Return the container's image, fetching it where its policy says so. Each pod has its own back-off.

        A private image counts as absent for a pod without its credentials.
        Raises ImageNotReady, RuntimeFailure, OSError, and what `shown` raises.
        """
        name, policy = container["image"], container.get("imagePullPolicy", "IfNotPresent")
        found = await self._runtime.image(name)
        if found is not None and policy != "Always" and await self._may_use(found, name, pod, tell, shown):
            tell("Normal", "Pulled", f'Container image "{name}" already present on machine')
            return found
        if policy == "Never":
            text = f'Container image "{name}" is not present with pull policy of Never'
            tell("Warning", "ErrImageNeverPull", text)
            raise ImageNotReady("ErrImageNeverPull", text, 5)
        key = uid_of(pod), name
        self._wait(key, tell)
        return await self._pull(key, tell, await shown(), await self._provided(name, pod, tell))

    async def _may_use(self, image: ImageInfo, name: str, pod: Object, tell: Tell, shown: Shown) -> bool:
        use = uid_of(pod), image.id
        if self._records is None or use in self._verified or not await self._records.is_private(image.id, name):
            return True
        if not self._records.accepts(image.id, name, [*await shown(), *await self._provided(name, pod, tell)]):
            return False
        self._verified[use] = None
        return True

    async def _provided(self, name: str, pod: Object, tell: Tell) -> Sequence[Credentials]:
        if self._providers is None:
            return ()
        found, problems = await self._providers.credentials(name, pod)
        for problem in problems:
            tell("Warning", "FailedToRetrieveImageCredentials", problem)
        return found

    def _wait(self, key: tuple[str, str], tell: Tell) -> None:
        name, now = key[1], time.monotonic()
        self._failures = {k: failure for k, failure in self._failures.items() if now < failure.until + FORGET_SECONDS}
        known = self._failures.get(key, NEVER_FAILED)
        if known.until <= now:
            return
        if known.reason == INVALID:
            raise ImageNotReady(INVALID, known.text, known.until - now)
        tell("Normal", "BackOff", f'Back-off pulling image "{name}"')
        raise ImageNotReady("ImagePullBackOff", f'Back-off pulling image "{name}": {known.reason}: {known.text}', known.until - now)

    async def _pull(self, key: tuple[str, str], tell: Tell, own: Sequence[Credentials], provided: Sequence[Credentials]) -> ImageInfo:
        name = key[1]
        shown = [*own, *provided]
        tell("Normal", "Pulling", f'Pulling image "{name}"')
        begun = time.monotonic()
        try:
            async with self._records.pulling(name) if self._records and shown else nullcontext():
                accepted = await self._fetch(name, shown, lambda text: tell("Normal", "Pulling", f'Pulling image "{name}": {text}'))
        except RuntimeUnreachable:
            raise  # no fault of the image: its back-off stays as it is
        except RuntimeFailure as error:
            failures = self._failures.get(key, NEVER_FAILED).times
            delay = Backoff(self._timing.image_backoff, self._timing.image_backoff_max).delay(failures + 1)
            reason, event = (INVALID, "InspectFailed") if NO_NAME in str(error) else ("ErrImagePull", "Failed")
            self._failures[key] = _Failure(failures + 1, time.monotonic() + delay, str(error), reason)
            tell("Warning", event, f'Failed to pull image "{name}": {error}')
            raise ImageNotReady(reason, str(error), delay / 2) from error  # the second half is ImagePullBackOff
        self._failures.pop(key, None)
        found = await self._runtime.image(name)
        if found is None:
            raise ImageNotReady("ErrImagePull", f'image "{name}" not found after it was pulled', self._timing.image_backoff)
        if self._records is not None:
            is_node_wide = accepted in provided and self._providers is not None and not self._providers.uses_pod_tokens(name)
            await self._records.record_pull(found.id, name, None if is_node_wide else accepted)
            self._verified[key[0], found.id] = None
        tell("Normal", "Pulled", f'Successfully pulled image "{name}" in {time.monotonic() - begun:.3g}s')
        return found

    async def _fetch(self, name: str, shown: Sequence[Credentials], report: Callable[[str], None]) -> Credentials | None:
        """Pull an image with the first credentials that the registry accepts, if there are any, and return them. Raises RuntimeFailure."""
        if not shown:
            await self._puller.pull(name, None, report)
        for credentials in shown:
            try:
                await self._puller.pull(name, credentials, report)
                return credentials
            except RuntimeUnreachable:
                raise
            except RuntimeFailure:
                if credentials is shown[-1]:
                    raise
        return None


def _providers(config: KubeletConfig, client: Client) -> CredentialProviders | None:
    if not config.image_credential_provider_config:
        return None
    from .credential_providers import CredentialProviders  # here: most nodes have none

    return CredentialProviders(Path(config.image_credential_provider_config), Path(config.image_credential_provider_bin_dir), client)
