"""Keeps the policies of an earlier agent in force while a new one waits for the API. See `agent.safeguards`."""

import asyncio
from pathlib import Path

from moorings_core.base.threads import run_to_completion

from .kernel_table import Table

PERIOD_SECONDS = 0.5


async def hold(run: Path) -> None:
    """Guard the table against a flush, and restore it after one, until cancelled. Raises NetworkError, OSError."""
    if not (run / "attachments.journal").exists():  # a table would be that of `moorings cni serve`
        return
    table = Table()
    try:
        elements = await run_to_completion(table.adopt)
        while elements:
            await asyncio.sleep(PERIOD_SECONDS)
            if not await run_to_completion(table.exists):
                await run_to_completion(table.sync, elements)
    finally:
        await run_to_completion(table.close)
