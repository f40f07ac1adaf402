"""Sizes in GiB, as clouds count them, zones, and parts of listings."""

import zlib
from collections.abc import Callable, Sequence
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.ports.disks import DiskRefused, DiskRequest, ListingExpired, Page

GIB = 1 << 30


def to_gib(size: int) -> int:
    """Return bytes as GiB, rounded up."""
    return -(-size // GIB)


def size_of(request: DiskRequest, least: int = 1) -> int:
    """Return the GiB of a disk to make. Raises DiskRefused where it would be more than the request allows."""
    size = max(to_gib(request.size), least)
    if request.limit and size * GIB > request.limit:
        raise DiskRefused(f"a disk can't be limited to {request.limit} bytes: the minimum size is {size} GiB")
    return size


def spread(zones: Sequence[str], name: str) -> Sequence[str]:
    """Return zones in an order that depends on a disk's name, so that disks without a wish are in all of them."""
    start = zlib.crc32(name.encode()) % max(len(zones), 1)
    return [*zones[start:], *zones[:start]]


def read_page(fetch: Callable[[str], tuple[Sequence[Any], str]], token: str, limit: int) -> Page:
    """Return at most `limit` items, although the cloud's pages may have more.

    fetch: takes the cloud's token and returns its page and the next one. Ours is "items to skip:the cloud's token". Raises ListingExpired.
    """
    skip, _, theirs = token.partition(":")
    if token and not skip.isdecimal():
        raise ListingExpired(f"{token!r} is no token of a listing")
    try:
        items, following = fetch(theirs)
    except InvalidConfiguration as error:
        if not theirs:
            raise
        raise ListingExpired(str(error)) from error
    start = int(skip or 0)
    end = start + limit if limit else len(items)
    rest = f"{end}:{theirs}" if end < len(items) else f"0:{following}" if following else ""
    return Page(items[start:end], rest)
