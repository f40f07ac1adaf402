"""Handlers of probes and lifecycle hooks: a command in the container, an HTTP request, a TCP connection, gRPC health, a sleep.

Source: upstream's pkg/probe and pkg/kubelet/lifecycle/handlers.go.
"""

from __future__ import annotations

import asyncio
from typing import NamedTuple

from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import Runtime

from . import http_get

MAX_PROBE_OUTPUT = 10 * 1024
HOOK_SECONDS = 3600.0


class HandlerError(MooringsError):
    """A handler could not be carried out, which says nothing of the container."""


class HandlerResult(NamedTuple):
    """The result of a handler. warning: a success that is reported by an event all the same."""

    success: bool
    text: str = ""
    warning: bool = False


class HandlerRunner:
    """Runs handlers for the containers of one runtime."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime

    async def probe(self, probe: Object, container: Object, container_id: str, address: str) -> HandlerResult:
        """Ask a container once. Raises HandlerError, RuntimeFailure where there is no answer: that is no failure of the container."""
        seconds = float(probe.get("timeoutSeconds") or 1)
        try:
            if probe.get("exec"):  # the runtime minds the time: one that is away does not let a container fail
                return await self._exec(probe["exec"], container_id, seconds)
            if probe.get("httpGet"):
                return await _probe_http(probe["httpGet"], container, address, seconds)
            async with asyncio.timeout(seconds):
                if probe.get("tcpSocket"):
                    return await _tcp(probe["tcpSocket"], container, address)
                if probe.get("grpc"):
                    return await _grpc(probe["grpc"], address)
        except TimeoutError:
            return HandlerResult(False, f"timed out after {seconds:g}s")
        raise HandlerError(f"no handler is known for {sorted(probe)}")

    async def hook(self, hook: Object, container: Object, container_id: str, address: str) -> HandlerResult:
        """Carry out a lifecycle hook. Raises HandlerError, RuntimeFailure."""
        if hook.get("exec"):
            try:
                return await self._exec(hook["exec"], container_id, HOOK_SECONDS)
            except TimeoutError as error:
                return HandlerResult(False, str(error))
        if hook.get("httpGet"):
            return await _hook_http(hook["httpGet"], container, address)
        if hook.get("tcpSocket"):
            return await _tcp(hook["tcpSocket"], container, address)
        if hook.get("sleep"):
            await asyncio.sleep(hook["sleep"]["seconds"])
            return HandlerResult(True)
        raise HandlerError(f"no handler is known for {sorted(hook)}")

    async def _exec(self, action: Object, container_id: str, seconds: float) -> HandlerResult:
        result = await self._runtime.exec(container_id, action.get("command", ()), seconds)
        return HandlerResult(result.code == 0, (result.stdout + result.stderr)[:MAX_PROBE_OUTPUT].decode(errors="replace"))


def port_number(port: int | str, container: Object) -> int:
    """Return a port by number or by the name that the container gives it. Raises HandlerError."""
    if isinstance(port, int):
        return port
    if port.isdigit():
        return int(port)
    for known in container.get("ports") or ():
        if known.get("name") == port:
            return int(known["containerPort"])
    raise HandlerError(f"couldn't find port named {port!r}")


def _host(action: Object, address: str) -> str:
    if found := action.get("host") or address:
        return str(found)
    raise HandlerError("the pod has no address")


async def _probe_http(action: Object, container: Object, address: str, seconds: float) -> HandlerResult:
    """Judge by the status of the last answer; a redirect to another host is a success with a warning."""
    try:
        reply = await http_get.get(action, _host(action, address), port_number(action["port"], container), "probe", seconds)
    except http_get.RequestError as error:
        return HandlerResult(False, str(error))
    if not 200 <= reply.status < 400:
        return HandlerResult(False, f"HTTP probe failed with statuscode: {reply.status}")
    if reply.status >= 300:
        return HandlerResult(True, f"Probe terminated redirects, Response body: {reply.body.decode(errors='replace')}", warning=True)
    return HandlerResult(True, reply.body.decode(errors="replace"))


async def _hook_http(action: Object, container: Object, address: str) -> HandlerResult:
    """Any answer at all is a success."""
    try:
        await http_get.get(action, _host(action, address), port_number(action["port"], container), "lifecycle")
    except http_get.RequestError as error:
        return HandlerResult(False, str(error))
    return HandlerResult(True)


async def _tcp(action: Object, container: Object, address: str) -> HandlerResult:
    host, port = _host(action, address), port_number(action["port"], container)
    try:
        _, writer = await asyncio.open_connection(host, port)
    except (OSError, UnicodeError) as error:
        return HandlerResult(False, http_get.refusal(host, port, error))
    writer.close()
    return HandlerResult(True)


async def _grpc(action: Object, address: str) -> HandlerResult:
    import grpc
    import grpc.aio
    from google.protobuf.wrappers_pb2 import StringValue  # has the wire format of HealthCheckRequest: a string in field 1

    from moorings_core.base.protos.channels import local_channel

    request = StringValue(value=action.get("service") or "").SerializeToString()
    async with local_channel(http_get.joined(address, action["port"])) as channel:
        try:
            answer: bytes = await channel.unary_unary("/grpc.health.v1.Health/Check")(request)
        except grpc.aio.AioRpcError as error:
            return HandlerResult(False, f"rpc error: code = {error.code().name}: {error.details()}")
    return HandlerResult(answer == b"\x08\x01", f"service unhealthy (responded with {answer!r})")
