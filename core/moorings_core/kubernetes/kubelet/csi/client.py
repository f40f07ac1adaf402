"""The gRPC client of one CSI driver on its unix socket."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any, Self

import grpc
import grpc.aio
from google.protobuf.message import Message

from moorings_core.base.protos.channels import local_channel
from moorings_core.base.protos.services import CONTROLLER, GROUP_CONTROLLER, IDENTITY, INVENTORY, NODE, REGISTRATION, Method
from moorings_core.ports.errors import MooringsError

_METHODS: dict[str, tuple[str, Method]] = {
    name: (service, method)
    for service, methods in (IDENTITY, CONTROLLER, GROUP_CONTROLLER, INVENTORY, NODE, REGISTRATION)
    for name, method in methods.items()
}
CALL_TIMEOUT = 60.0
LISTEN_TIMEOUT = 1.0


class CsiError(MooringsError):
    """A driver refused or could not be reached; `code` is the gRPC code's name, e.g. RESOURCE_EXHAUSTED."""

    def __init__(self, method: str, code: str, message: str) -> None:
        super().__init__(f"{method}: {code}: {message}")
        self.method, self.code, self.message = method, code, message

    @property
    def number(self) -> int:
        """The gRPC code's number."""
        return int(grpc.StatusCode[self.code].value[0])

    @property
    def final(self) -> bool:
        """Whether the call certainly had no effect, so that the caller may choose differently."""
        return self.code in ("RESOURCE_EXHAUSTED", "INVALID_ARGUMENT", "OUT_OF_RANGE", "ALREADY_EXISTS", "UNIMPLEMENTED")

    @property
    def over(self) -> bool:
        """Whether the driver is not at it any more: it has done nothing, or has failed for good. Source: the kubelet's isFinalError."""
        return self.code not in ("CANCELLED", "DEADLINE_EXCEEDED", "UNAVAILABLE", "RESOURCE_EXHAUSTED", "ABORTED")


class CsiClient:
    """Calls methods by name with the fields of their request."""

    def __init__(self, socket: Path) -> None:
        self.socket = socket
        self._channel = local_channel(f"unix://{socket}")
        self._closed = False

    async def call(self, rpc: str, /, timeout: float = CALL_TIMEOUT, **fields: Any) -> Any:
        """Return the response message. Raises CsiError, also when `timeout` seconds pass."""
        service, method = _METHODS[rpc]
        try:
            stub = self._channel.unary_unary(f"/{service}/{rpc}", _serialize, method.response.FromString)
            return await stub(method.request(**fields), timeout=timeout)
        except grpc.aio.AioRpcError as error:
            raise CsiError(rpc, error.code().name, error.details() or "") from error
        except (asyncio.CancelledError, grpc.aio.UsageError) as error:
            # To close a channel cancels its calls, but not who waits for them: a worker would end without a word.
            task = asyncio.current_task()
            if not self._closed or (task is not None and task.cancelling()):
                raise
            raise CsiError(rpc, "UNAVAILABLE", "the driver has gone") from error

    async def is_listening(self) -> bool:
        """Whether the driver listens on its socket."""
        return await is_listening(self.socket)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the connection. Calls that are under way end with CsiError."""
        self._closed = True
        await self._channel.close()


async def is_listening(socket: Path) -> bool:
    """Whether a process listens on a socket; one that is only slow does."""
    try:
        async with asyncio.timeout(LISTEN_TIMEOUT):
            _, writer = await asyncio.open_unix_connection(socket)
    except (ConnectionRefusedError, FileNotFoundError):
        return False
    except OSError:
        return True
    writer.close()
    return True


def _serialize(message: Message) -> bytes:
    return message.SerializeToString()
