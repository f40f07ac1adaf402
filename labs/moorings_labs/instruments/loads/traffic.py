"""One kind of request in a load."""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Traffic:
    """One kind of request for `Cluster.mixed_load`. Its fields mean the same as the arguments of `Cluster.load`.

    Attributes:
        url: The target.
        rate: The requests per second.
        timeout: The time limit of each request, in seconds.
        keep_alive: Whether to reuse HTTP connections and UDP sockets.
        headers: Additional HTTP headers.
        payload: The data to send.
        expect: The data that every answer must contain.
    """

    url: str
    rate: float = 100
    timeout: float = 2
    keep_alive: bool = False
    headers: Mapping[str, str] | None = None
    payload: bytes | str = b""
    expect: bytes | str = b""

    def __str__(self) -> str:
        return f"{self.url} (keep-alive)" if self.keep_alive else self.url
