"""Opens gRPC channels to programs on this node, which may be restarted at the same address at any time.

Source: gRPC's doc/connection-backoff.md and channel_arg_names.h; upstream's cri-client, remote_runtime.go.
"""

from __future__ import annotations

import grpc.aio

OPTIONS = (
    ("grpc.enable_http_proxy", 0),
    # By default a process' channels share one connection for each address. A new channel would then report the last failure of an old
    # one without trying, even of a closed one that is not yet collected.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),  # gRPC's own longest pause is two minutes
    ("grpc.min_reconnect_backoff_ms", 20_000),  # despite its name, how long one attempt may take
)


def local_channel(target: str, *options: tuple[str, int]) -> grpc.aio.Channel:
    """Return a channel without TLS that has a connection of its own."""
    return grpc.aio.insecure_channel(target, (*OPTIONS, *options))
