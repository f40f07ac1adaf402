"""What the probes of swaps share."""

import asyncio
import socket
from collections.abc import Awaitable, Callable

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import Attempts
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver

PROBE_SECONDS = 15.0
"""How long a probe may fail: proxies and DNS servers learn of a change by watches of their own"""
ATTEMPT_SECONDS = 0.25
RECOVERY_SECONDS = 45.0
SKIP_ADVICE = f"{Waiver.SKIP_PROBES.flag} continues without this verification"


def recovery_seconds(timeout: float) -> float:
    """Return how long an address may be silent after a switch. It allows for a BGP session's start, and clients wait all that time."""
    return min(timeout, RECOVERY_SECONDS)


async def probe_failure(attempt: Callable[[], Awaitable[None]], seconds: float = PROBE_SECONDS) -> str:
    """Repeat a probe until it passes; return "", or why it still fails after some seconds."""
    patience = ATTEMPT_SECONDS
    async for _ in Attempts(seconds, 0):
        try:
            async with asyncio.timeout(patience):
                await attempt()
            return ""
        except TimeoutError:
            failure = "no answer"
            patience = Backoff(ATTEMPT_SECONDS, seconds / 3).after(patience)
        except (OSError, EOFError, MooringsError) as error:
            failure = str(error)
            await asyncio.sleep(ATTEMPT_SECONDS)
    return failure


def has_route(address: str) -> bool:
    """Whether the node can probe a ClusterIP: the kernel routes a local packet before it translates it. Sends nothing."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.connect((address, 1))
    except OSError:
        return False
    return True
