"""The health that rolling restarts have to keep. It is stored, or a repeated command would accept the first one's harm and spread it."""

from collections.abc import Callable, Collection
from contextlib import suppress

from moorings_core.base.component_helpers.workload_health import Baseline
from moorings_core.base.limits import MAX_HEALTH_READINGS
from moorings_core.config.cluster_map import NAMESPACE
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, Forbidden, NotFound
from moorings_core.ports.losses import Waiver

from .health import SKIP_ADVICE, HealthCheck, Unhealthy
from .resources import CONFIG_MAPS

KEY = "baseline"


class RolloutHealth(HealthCheck):
    """Keeps its baseline in the ConfigMap moorings-health-before-COMMAND from `record` until `forget`. Raises ApiError, Unhealthy."""

    def __init__(self, client: Client, command: str, seconds: float, waivers: Collection[Waiver], say: Callable[[str], None]) -> None:
        super().__init__(client, seconds, waivers, say)
        self._name = f"moorings-health-before-{command}"

    async def record(self) -> None:
        """Record what is healthy now, in addition to what `resume` has taken over."""
        resumed = self.baseline
        await super().record()
        self.baseline = self.baseline.merged(resumed)
        if len(self.baseline.levels) > MAX_HEALTH_READINGS:
            raise Unhealthy(f"restarts can watch at most {MAX_HEALTH_READINGS} workloads, Services and claims: {SKIP_ADVICE}")
        await self.forget()
        if self._is_skipped:
            return
        config_map = {"metadata": {"name": self._name, "namespace": NAMESPACE}, "data": {KEY: self.baseline.to_text()}}
        try:
            with suppress(AlreadyExists):  # a concurrent command has just recorded the same
                await self._client.create(CONFIG_MAPS, config_map)
        except Forbidden as error:  # a role need not allow that
            self._say(f"warning: if this command stops, a repeated one will not know what was healthy: {error}")

    async def resume(self) -> None:
        """Take over the baseline of a command that has stopped, if there is one."""
        self.baseline = await self.stored_baseline() or self.baseline

    async def stored_baseline(self) -> Baseline | None:
        """Return the baseline of a command that has stopped, unless health is not checked."""
        if self._is_skipped:
            return None
        try:
            config_map = await self._client.get(CONFIG_MAPS, self._name, NAMESPACE)
            return Baseline.from_text(config_map["data"][KEY])
        except (NotFound, Forbidden):
            return None
        except (KeyError, ValueError):
            raise Unhealthy(f"the ConfigMap {NAMESPACE}/{self._name} is damaged: {SKIP_ADVICE}") from None

    async def forget(self) -> None:
        """Delete the stored baseline."""
        with suppress(NotFound, Forbidden):
            await self._client.delete(CONFIG_MAPS, self._name, NAMESPACE)
