"""The contract of clouds: moorings_core.ports.cloud, on an API in memory."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any, ClassVar

import pytest
import pytest_asyncio

from moorings_core.client.lookup import find
from moorings_core.client.resources import SERVICES
from moorings_core.ports.cluster import CloudConfig, ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object
from moorings_testing.api import InMemoryApi, in_memory_api
from moorings_testing.builders import service
from moorings_testing.waiting import until

from .backends import cloud_component, cloud_controller
from .contract import Contract


@pytest.mark.asyncio
class CloudContract(Contract):
    """What every cloud must do."""

    port: ClassVar[str] = "cloud"
    addresses: ClassVar[int] = 0
    """How many load balancers the fixture `parameters` has addresses for; 0: the cloud has none to give"""
    wrong: ClassVar[Mapping[str, Any]] = {}
    """Parameters that the backend has to refuse; {}: it takes none that could be wrong"""
    recycles: ClassVar[bool] = True
    """Whether an address that is given back is the next one to be given, as with addresses from a pool"""

    @pytest.fixture
    def config(self, parameters: dict[str, Any]) -> ClusterConfig:
        """Return the cluster file."""
        return ClusterConfig(cloud=CloudConfig(self.backend, parameters))

    @pytest_asyncio.fixture
    async def cluster(self) -> AsyncIterator[InMemoryApi]:
        """Return the API of a cluster."""
        async with in_memory_api() as api:
            yield api

    @pytest.fixture
    def nodes(self) -> Sequence[Object]:
        """Return the Nodes that load balancers lead to, for clouds that ask which machines these are."""
        return ()

    @pytest_asyncio.fixture(autouse=True)
    async def _nodes(self, cluster: InMemoryApi, nodes: Sequence[Object]) -> None:
        for node in nodes:
            await cluster.create(node)

    async def test_its_halves_are_made_without_touching_anything(self, cluster: InMemoryApi, config: ClusterConfig) -> None:
        """What runs on each node and what runs beside the API server are made, or are None, without a write or a file."""
        context = NodeContext("n1", ("192.0.2.1",), cluster.client, config, Path("/nowhere"), Path("/nowhere"))
        before = cluster.core.store.revision
        for half in (
            cloud_component(self.backend, context, config.cloud.parameters),
            cloud_controller(self.backend, cluster.client, config),
        ):
            assert half is None or inspect.iscoroutinefunction(half.run)
        assert cluster.core.store.revision == before

    async def test_wrong_parameters_are_refused_by_field_before_anything_runs(self, cluster: InMemoryApi) -> None:
        """A wrong parameter raises MooringsError, which names its field of the cluster file."""
        if not self.wrong:
            pytest.skip("the backend takes no parameters that could be wrong")
        with pytest.raises(MooringsError, match=r"cloud\.parameters\."):
            cloud_controller(self.backend, cluster.client, ClusterConfig(cloud=CloudConfig(self.backend, self.wrong)))

    async def test_services_get_different_addresses_and_keep_them_over_a_restart_without_a_write(
        self, cluster: InMemoryApi, config: ClusterConfig
    ) -> None:
        """Each Service of type LoadBalancer gets addresses of its own; a controller that starts again leaves them as they are."""
        self._needs_addresses(2)
        async with self._controlled(cluster, config):
            await _ask(cluster, "one")
            first = await _given(cluster, "one")
        before = await cluster.client.get(SERVICES, "one", "default")
        async with self._controlled(cluster, config):
            await _ask(cluster, "two")
            assert set(await _given(cluster, "two")).isdisjoint(first)
        assert await cluster.client.get(SERVICES, "one", "default") == before, "the Service that had its address was written again"

    async def test_services_of_other_types_and_classes_are_left_alone(self, cluster: InMemoryApi, config: ClusterConfig) -> None:
        """A Service of another type, or with another loadBalancerClass, is not the cloud's."""
        self._needs_addresses(1)
        await _ask(cluster, "plain", type="ClusterIP")
        await _ask(cluster, "foreign", loadBalancerClass="example.org/other")
        async with self._controlled(cluster, config):
            await _ask(cluster, "mine")
            await _given(cluster, "mine")
        assert await _addresses(cluster, "plain") == await _addresses(cluster, "foreign") == []

    async def test_a_service_waits_while_there_is_no_address_left(self, cluster: InMemoryApi, config: ClusterConfig) -> None:
        """A Service that finds no address left has none, and gets the next that is given back."""
        self._needs_addresses(1)
        async with self._controlled(cluster, config):
            for number in range(self.addresses):
                await _ask(cluster, f"s{number}")
                await _given(cluster, f"s{number}")
            await _ask(cluster, "late")
            before = await _addresses(cluster, "s0")
            assert await _addresses(cluster, "late") == []
            await cluster.client.patch(SERVICES, "s0", "default", {"spec": {"type": "ClusterIP"}})
            late = await _given(cluster, "late")
            assert late == before or not self.recycles
            assert await _addresses(cluster, "s0") == []

    async def test_a_deleted_service_goes_and_gives_its_address_back(self, cluster: InMemoryApi, config: ClusterConfig) -> None:
        """A Service that is deleted goes, whether it has an address, waits for one, or was deleted while no controller ran."""
        self._needs_addresses(1)
        async with self._controlled(cluster, config):
            for number in range(self.addresses):
                await _ask(cluster, f"s{number}")
                await _given(cluster, f"s{number}")
            await _ask(cluster, "late")
            for name in ("late", "s0"):
                await cluster.client.delete(SERVICES, name, "default")
                await _gone(cluster, name)
            await _ask(cluster, "next")
            await _given(cluster, "next")
        await cluster.client.delete(SERVICES, "next", "default")
        async with self._controlled(cluster, config):
            await _gone(cluster, "next")
            await _ask(cluster, "last")
            await _given(cluster, "last")

    async def test_a_service_of_another_type_is_free_of_the_cloud(self, cluster: InMemoryApi, config: ClusterConfig) -> None:
        """A Service that is no longer of type LoadBalancer has no address and no finalizer, so that nothing waits for the cloud."""
        self._needs_addresses(1)
        async with self._controlled(cluster, config):
            await _ask(cluster, "one")
            await _given(cluster, "one")
            await cluster.client.patch(SERVICES, "one", "default", {"spec": {"type": "ClusterIP"}})

            async def is_free() -> bool:
                found = await cluster.client.get(SERVICES, "one", "default")
                return not found["metadata"].get("finalizers") and not await _addresses(cluster, "one")

            await until(is_free, "the Service has neither address nor finalizer")

    async def test_addresses_that_somebody_has_removed_from_a_status_come_back(self, cluster: InMemoryApi, config: ClusterConfig) -> None:
        """A status that was cleared by hand is written again, with an address."""
        self._needs_addresses(1)
        async with self._controlled(cluster, config):
            await _ask(cluster, "one")
            await _given(cluster, "one")
            cleared = {"status": {"loadBalancer": {"ingress": None}}}
            await cluster.client.patch(SERVICES, "one", "default", cleared, subresource="status")
            await _given(cluster, "one")

    def _needs_addresses(self, count: int) -> None:
        if self.addresses < count:
            pytest.skip(f"the backend is configured for {self.addresses} load balancers")

    @asynccontextmanager
    async def _controlled(self, cluster: InMemoryApi, config: ClusterConfig) -> AsyncIterator[None]:
        """Run the backend's controller as the server does."""
        controller = cloud_controller(self.backend, cluster.client, config)
        assert controller is not None, "a cloud with addresses for Services has a half beside the API server"
        task = asyncio.create_task(controller.run())
        try:
            yield
            assert not task.done(), "the controller has ended by itself"
        finally:
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task


async def _ask(cluster: InMemoryApi, name: str, **spec: Any) -> None:
    spec.setdefault("type", "LoadBalancer")
    await cluster.create(service(name, **spec))


async def _addresses(cluster: InMemoryApi, name: str) -> list[str]:
    found = await cluster.client.get(SERVICES, name, "default")
    return [each.get("ip") or each["hostname"] for each in found["status"].get("loadBalancer", {}).get("ingress") or ()]


async def _gone(cluster: InMemoryApi, name: str) -> None:
    async def is_gone() -> bool:
        return await find(cluster.client, SERVICES, name, "default") is None

    await until(is_gone, f"the Service {name} is gone")


async def _given(cluster: InMemoryApi, name: str) -> list[str]:
    """Return the addresses of a Service, once no condition says that they do not serve yet."""

    async def served() -> list[str]:
        conditions = (await cluster.client.get(SERVICES, name, "default"))["status"].get("conditions") or ()
        return [] if any(each["status"] == "False" for each in conditions) else await _addresses(cluster, name)

    return await until(served, f"the Service {name} gets an address")
