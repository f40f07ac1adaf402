"""etcd client: one gRPC channel to each endpoint, with certificate checks, retries and failover.

Source: go.etcd.io/etcd/client/v3 retry.go (what may be asked again), etcd server/etcdserver/api/v3rpc/interceptor.go (`hasleader`).
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import grpc
import grpc.aio
from aetcd import rpc

from moorings_core.base.tasks import all_in_background
from moorings_core.base.text_files import pem

from . import versions
from .connection import ConnectionSettings
from .member_health import PROBE_SECONDS, MemberHealth, is_cancelling

OPTIONS = (
    ("grpc.max_receive_message_length", -1),
    ("grpc.max_send_message_length", -1),
    ("grpc.initial_reconnect_backoff_ms", 50),
    ("grpc.min_reconnect_backoff_ms", 5_000),  # what a connection attempt may take, TLS included; a refused one is repeated earlier
    ("grpc.max_reconnect_backoff_ms", 2000),
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
)
BALANCED = (("grpc.lb_policy_name", "round_robin"),)
"""For requests: an endpoint may be a DNS name of several members"""
ONE_MEMBER = (("grpc.service_config", '{"loadBalancingConfig": [{"pick_first": {"shuffleAddressList": true}}]}'),)
"""For a watch, and for what is asked about the member that serves it"""
HAS_LEADER = (("hasleader", "true"),)
"""A member that is partitioned from the others refuses at once instead of answering late, or never"""
SECONDS = 10.0
PAUSE = 0.1
NO_LEADER = "etcdserver: no leader"
NOT_TAKEN = (NO_LEADER, "failed to connect to all addresses", "connections to all backends failing")
"""Prefixes of the errors after which no member has started to process the request"""


class EtcdClient:
    """A client of one etcd cluster."""

    def __init__(self, place: ConnectionSettings) -> None:
        self._place = place
        files = (pem(Path(path).read_bytes(), path) if path else None for path in (place.ca, place.key, place.cert))
        self._credentials = grpc.ssl_channel_credentials(*files) if place.secure else None
        self._channels = {endpoint: self._channel(endpoint, BALANCED) for endpoint in place.endpoints}
        self._stubs: dict[str, Any] = {endpoint: rpc.KVStub(channel) for endpoint, channel in self._channels.items()}
        self._asked, self._watched = itertools.count(), itertools.count()
        self.health = MemberHealth(place.endpoints, self._answers)
        self._checking: asyncio.Task[None] | None = None
        self._closed = False

    async def start(self) -> None:
        """Wait until a member is connected, and begin to check their health. Raises UnsupportedEtcd."""
        await self._reached()
        found = await asyncio.gather(*(versions.version_of(channel, PROBE_SECONDS) for channel in self._channels.values()))
        for endpoint, version in zip(self._channels, found, strict=True):
            versions.require_durable(endpoint, version)
        if len(self._channels) > 1:
            self._checking = asyncio.create_task(self.health.run())

    async def request(self, call: str, request: Any) -> Any:
        """Return the response to a request of etcd's KV service. Raises grpc.aio.AioRpcError.

        Where that is safe, it is retried on the next member; while there is no leader, until the members have elected one.
        """
        clock = asyncio.get_running_loop().time
        end, tried = clock() + SECONDS, 0
        while True:
            tried += 1
            try:
                return await self._call(self._next(self._asked), call, request, max(end - clock(), 0.1))
            except grpc.aio.AioRpcError as error:
                electing = error.details() == NO_LEADER and clock() < end
                again = error.code() == grpc.StatusCode.UNAVAILABLE and (call == "Range" or is_not_started(error))
                if not electing and not (again and tried <= len(self._stubs)):  # once more than there are: a lost connection is made again
                    raise
            if tried >= len(self._stubs):
                await asyncio.sleep(PAUSE)

    async def _call(self, endpoint: str, name: str, request: Any, seconds: float) -> Any:
        call = getattr(self._stubs[endpoint], name)(request, timeout=seconds, metadata=HAS_LEADER)
        try:
            with self.health.cancelling(endpoint, call):
                return await call
        except asyncio.CancelledError:
            if self._closed or is_cancelling():
                raise
        nothing = grpc.aio.Metadata()
        raise grpc.aio.AioRpcError(grpc.StatusCode.UNAVAILABLE, nothing, nothing, f"the member at {endpoint} does not answer")

    async def _answers(self, endpoint: str) -> bool:
        try:
            await self._call(endpoint, "Range", rpc.RangeRequest(key=self._place.prefix.encode(), count_only=True), PROBE_SECONDS)
        except grpc.aio.AioRpcError:
            return False
        return True

    def open_watch_channel(self) -> tuple[str, grpc.aio.Channel]:
        """Return a member's endpoint and a channel of its own to it; the caller closes it. The next one may lead to another member."""
        endpoint = self._next(self._watched)
        return endpoint, self._channel(endpoint, ONE_MEMBER)

    async def close(self) -> None:
        """Close the channels; calls under way fail."""
        self._closed = True
        if self._checking is not None:
            self._checking.cancel()
            await asyncio.gather(self._checking, return_exceptions=True)
        await asyncio.gather(*(channel.close() for channel in self._channels.values()))

    def _next(self, turn: Iterator[int]) -> str:
        """Return the endpoint whose turn it is, of those that are connected and healthy if there are any."""
        if len(self._channels) == 1:
            return self._place.endpoints[0]
        ready = [e for e, c in self._channels.items() if c.get_state(try_to_connect=True) == grpc.ChannelConnectivity.READY]
        endpoints = list(filter(self.health.is_healthy, ready)) or ready or self._place.endpoints
        return endpoints[next(turn) % len(endpoints)]

    async def _reached(self) -> None:
        """Wait until a member is connected; on a timeout the request itself reports the reason."""
        async with all_in_background(channel.channel_ready() for channel in self._channels.values()) as waits:
            await asyncio.wait(waits, timeout=SECONDS, return_when=asyncio.FIRST_COMPLETED)

    def _channel(self, endpoint: str, balancing: tuple[tuple[str, str], ...]) -> grpc.aio.Channel:
        options = (*OPTIONS, *balancing)
        if self._credentials is None:
            return grpc.aio.insecure_channel(endpoint, options=options)
        return grpc.aio.secure_channel(endpoint, self._credentials, options=options)


def is_not_started(error: grpc.aio.AioRpcError) -> bool:
    """Whether no member has started to process a request that failed."""
    return (error.details() or "").startswith(NOT_TAKEN)
