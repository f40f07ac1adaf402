"""The gRPC server of the driver on a unix socket: maps errors to status codes, logs calls without secrets."""

from __future__ import annotations

import os
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from pathlib import Path

import grpc
import grpc.aio
from google.protobuf.message import Message

from moorings_core.base.log import get_logger
from moorings_core.base.protos.services import Method

from . import errors

log = get_logger(__name__)
CODES: Mapping[type[errors.StorageError], grpc.StatusCode] = {
    errors.InvalidRequest: grpc.StatusCode.INVALID_ARGUMENT,
    errors.NoSuchVolume: grpc.StatusCode.NOT_FOUND,
    errors.NameTaken: grpc.StatusCode.ALREADY_EXISTS,
    errors.SizeOutOfRange: grpc.StatusCode.OUT_OF_RANGE,
    errors.PoolFull: grpc.StatusCode.RESOURCE_EXHAUSTED,
    errors.FailedPrecondition: grpc.StatusCode.FAILED_PRECONDITION,
    errors.OperationPending: grpc.StatusCode.ABORTED,
    errors.StaleToken: grpc.StatusCode.ABORTED,
    errors.NoSuchSnapshot: grpc.StatusCode.NOT_FOUND,
    errors.AttachLimit: grpc.StatusCode.RESOURCE_EXHAUSTED,
    errors.Unavailable: grpc.StatusCode.UNAVAILABLE,
}
STOP_GRACE = 5
MAX_SOCKET_PATH = 105
"""gRPC refuses longer ones, though the kernel takes 107 bytes"""
Service = tuple[tuple[str, Mapping[str, Method]], object]
"""((full service name, methods), the object that has a coroutine method per name; one that it lacks is UNIMPLEMENTED)"""


async def serve(socket: Path, services: list[Service]) -> grpc.aio.Server:
    """Start serving on a unix socket (0600, in a directory only its owner can enter) and return the running server. Raises StorageError."""
    if len(os.fsencode(socket)) > MAX_SOCKET_PATH:
        raise errors.StorageError(f"{socket} is too long for a unix socket: at most {MAX_SOCKET_PATH} bytes")
    socket.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    if socket.is_file() and socket.stat().st_size:
        raise errors.StorageError(f"{socket} is a file, not a socket: choose another endpoint")
    socket.unlink(missing_ok=True)
    server = grpc.aio.server()
    for (name, methods), implementation in services:
        offered = {method: types for method, types in methods.items() if hasattr(implementation, method)}
        handlers = {method: _handler(method, types, implementation) for method, types in offered.items()}
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler(name, handlers),))
    server.add_insecure_port(f"unix://{socket}")
    await server.start()
    os.chmod(socket, 0o600)
    return server


@asynccontextmanager
async def serving(socket: Path, services: list[Service]) -> AsyncIterator[None]:
    """Serve for the body. Raises as `serve`."""
    server = await serve(socket, services)
    try:
        yield
    finally:
        await server.stop(STOP_GRACE)


def _handler(name: str, types: Method, implementation: object) -> grpc.RpcMethodHandler:
    call: Callable[[Message], Awaitable[Message]] = getattr(implementation, name)

    async def handle(request: Message, context: grpc.aio.ServicerContext) -> Message:
        started = time.monotonic()
        try:
            answer = await call(request)
        except errors.StorageError as error:
            log.info("CSI call refused", method=name, error=str(error))
            await context.abort(CODES.get(type(error), grpc.StatusCode.INTERNAL), str(error))
            raise
        except OSError as error:
            log.exception("CSI call failed", method=name)
            await context.abort(grpc.StatusCode.INTERNAL, f"{name}: {error}")
            raise
        log.debug("CSI call", method=name, milliseconds=round((time.monotonic() - started) * 1000, 1))
        return answer

    return grpc.unary_unary_rpc_method_handler(
        handle, request_deserializer=types.request.FromString, response_serializer=types.response.SerializeToString
    )
