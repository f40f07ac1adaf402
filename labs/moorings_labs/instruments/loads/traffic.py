"""One kind of request in a load."""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Traffic:
    """A part of `Cluster.mixed_load`. The fields are the arguments of `Cluster.load`."""

    url: str
    rate: float = 100
    timeout: float = 2
    keep_alive: bool = False
    headers: Mapping[str, str] | None = None
    payload: bytes | str = b""
    expect: bytes | str = b""

    def __str__(self) -> str:
        return f"{self.url} (keep-alive)" if self.keep_alive else self.url
