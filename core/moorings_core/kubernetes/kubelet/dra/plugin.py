"""The gRPC client of one instance of a DRA driver.

Source: k8s.io/kubelet, pkg/apis/dra and pkg/apis/dra-health; upstream's pkg/kubelet/cm/dra/plugin.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import grpc
import grpc.aio

from moorings_core.base.protos import dra_pb2 as dra
from moorings_core.base.protos.channels import local_channel
from moorings_core.ports.errors import MooringsError

SERVICES = ("v1.DRAPlugin", "v1beta1.DRAPlugin")
HEALTH_SERVICES = ("v1.DRAResourceHealth", "v1alpha1.DRAResourceHealth")
PACKAGE = "k8s.io.kubelet.pkg.apis.dra"
CALL_SECONDS = 45.0


class DraError(MooringsError):
    """A claim can't be prepared or unprepared now; code: the name of the gRPC code, if a call has failed."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


class DraPlugin:
    """One instance of a driver: during a rolling update there are two. Raises DraError if it offers no known service."""

    def __init__(self, name: str, endpoint: Path, services: Sequence[str], closed: Callable[[DraPlugin], None]) -> None:
        self.name, self.endpoint, self._closed, self._is_closed = name, endpoint, closed, False
        self.is_listening = True
        """As last seen: its registration may be served by another process than its calls"""
        self._service = next((service for service in SERVICES if service in services), "")
        self.health_service = next((service for service in HEALTH_SERVICES if service in services), "")
        if not self._service:
            raise DraError(f"DRA driver {name} offers {', '.join(services[:10]) or 'no service'}; this node needs {' or '.join(SERVICES)}")
        self._channel = local_channel(f"unix://{endpoint}")

    async def prepare(self, claims: Sequence[dra.Claim]) -> Mapping[str, dra.NodePrepareResourceResponse]:
        """Return the result for each claim, by uid. Raises DraError unless all are prepared."""
        return await self._call("NodePrepareResources", dra.NodePrepareResourcesRequest(claims=claims), dra.NodePrepareResourcesResponse)

    async def unprepare(self, claims: Sequence[dra.Claim]) -> None:
        """Raises DraError unless all are unprepared."""
        await self._call("NodeUnprepareResources", dra.NodeUnprepareResourcesRequest(claims=claims), dra.NodeUnprepareResourcesResponse)

    async def watch_health(self) -> AsyncIterator[Sequence[dra.DeviceHealth]]:
        """Yield the driver's reports until it ends the stream. Raises DraError."""
        with self._errors("NodeWatchResources"):
            stub = self._channel.unary_stream(f"/{self.health_service}/NodeWatchResources", None, dra.NodeWatchResourcesResponse.FromString)
            async for report in stub(b""):
                yield report.devices

    async def close(self) -> None:
        """Unregister the instance. Calls that are under way end with DraError."""
        self._is_closed = True
        self._closed(self)
        await self._channel.close()

    async def _call(self, method: str, request: Any, response: Any) -> Mapping[str, Any]:
        with self._errors(method):
            stub = self._channel.unary_unary(f"/{PACKAGE}.{self._service}/{method}", None, response.FromString)
            results: Mapping[str, Any] = (await stub(request.SerializeToString(), timeout=CALL_SECONDS)).claims
        for claim in request.claims:
            if problem := results[claim.uid].error if claim.uid in results else "the driver has skipped it":
                raise DraError(f"{method} of DRA driver {self.name} failed for ResourceClaim {claim.name}: {problem}")
        return results

    @contextmanager
    def _errors(self, method: str) -> Iterator[None]:
        failed = f"{method} of DRA driver {self.name} failed"
        try:
            yield
        except grpc.aio.AioRpcError as error:
            raise DraError(f"{failed}: {error.code().name}: {error.details()}", error.code().name) from error
        except (asyncio.CancelledError, grpc.aio.UsageError) as error:
            # Closing a channel cancels its calls, which must not pass for the cancellation of the task.
            task = asyncio.current_task()
            if not self._is_closed or (task is not None and task.cancelling()):
                raise
            raise DraError(f"{failed}: the driver has gone", "UNAVAILABLE") from error
