"""Writers that a test kills: store_load.py BACKEND DIRECTORY PARAMETERS; prints the key and revision of each acknowledged write."""

import asyncio
import itertools
import json
import sys
from pathlib import Path

from moorings_core.ports.store import PutRecord, Store

from .backends import open_store

WRITERS = 64
VALUE = b"v" * 2000


async def write(store: Store, number: int) -> None:
    """Write until the end."""
    for count in itertools.count():
        (revision,) = await store.commit([PutRecord(f"{number}/{count}", VALUE)])
        sys.stdout.write(f"{number}/{count} {revision}\n")
        sys.stdout.flush()


async def main(backend: str, directory: str, parameters: str) -> None:
    """Open the store and write to it by many tasks at once."""
    store = await open_store(backend, Path(directory), json.loads(parameters))
    await asyncio.gather(*(write(store, number) for number in range(WRITERS)))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
