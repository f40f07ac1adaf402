"""The probes and metrics of a standalone process: /livez, /readyz and /metrics on one port."""

from __future__ import annotations

import socket
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import asynccontextmanager, closing
from pathlib import Path

from prometheus_client import CollectorRegistry, ProcessCollector, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric

from moorings_core.base import problems
from moorings_core.base.http.pages import PLAIN, listen
from moorings_core.base.monitoring.health_topics import problem_counts, topic_of
from moorings_core.ports.errors import MooringsError


class Status:
    """obstacle returns why the process is not ready, or "". `registry` takes further metrics."""

    def __init__(self, obstacle: Callable[[], str] = lambda: "", registry: CollectorRegistry | None = None) -> None:
        self._obstacle = obstacle
        self.registry = registry or CollectorRegistry()
        ProcessCollector(registry=self.registry)
        self.registry.register(self)

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics that all processes have."""
        yield GaugeMetricFamily("moorings_ready", "Whether /readyz answers 200", value=not self._obstacle())
        failing = GaugeMetricFamily("moorings_component_failing", "Components with a problem, which /readyz names", labels=["component"])
        for component in problems.current():
            failing.add_metric([component], 1)
        yield failing
        yield problem_counts(map(topic_of, problems.current()))

    @asynccontextmanager
    async def serving(self, address: str) -> AsyncIterator[None]:
        """Serve at ADDRESS:PORT during a block; nowhere if the address is empty. Raises MooringsError."""
        if not address:
            yield
            return
        pages = {
            "/livez": lambda: (200, PLAIN, b"ok\n"),
            "/readyz": self._readiness,
            "/metrics": lambda: (200, PLAIN, generate_latest(self.registry)),
        }
        try:
            server = await listen(pages, address)
        except (OSError, ValueError, OverflowError) as error:
            raise MooringsError(f"--status-address {address}: expected a free ADDRESS:PORT ({error})") from None
        async with server:
            yield

    async def beside(self, work: Coroutine[None, None, None], address: str) -> None:
        """Serve while some work runs. Raises MooringsError, and what the work raises."""
        with closing(work):
            async with self.serving(address):
                await work

    def _readiness(self) -> tuple[int, str, bytes]:
        """A problem alone leaves the process ready: one wrong Node would otherwise stop the rollout on all."""
        obstacle = self._obstacle()
        lines = [obstacle or "ok", *(f"{component}: {message}" for component, message in problems.current().items())]
        return 503 if obstacle else 200, PLAIN, "".join(f"{line}\n" for line in lines).encode()


def socket_obstacle(path: Path) -> str:
    """Return why a unix socket takes no connection, or "". The file alone may be that of a killed process."""
    with socket.socket(socket.AF_UNIX) as client:
        client.setblocking(False)
        code = client.connect_ex(str(path))
    return f"nothing is listening at {path}" if code else ""
