"""This pytest plugin provides the fixture `api`, and is active as soon as moorings is installed.

When a test of `moorings_testing.contracts` fails, it also shows what the port promises.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Generator
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from pluggy import Result

    from .api import InMemoryApi

try:
    import pytest_asyncio
except ImportError:  # without it there are no coroutine fixtures; `in_memory_api` works with any runner
    pass
else:

    @pytest_asyncio.fixture
    async def api() -> AsyncIterator[InMemoryApi]:
        """Provide a new API server in the test's own process. This fixture needs pytest-asyncio."""
        from .api import in_memory_api

        async with in_memory_api() as started:
            yield started


@pytest.hookimpl(hookwrapper=True)  # pluggy 1.0, Debian 12's, has no `wrapper`
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Result[pytest.TestReport], None]:
    """Show what a port promises where a test of its contract fails."""
    outcome = yield
    if outcome.excinfo:
        return
    report = outcome.get_result()
    promise: Any = getattr(getattr(item, "cls", None), "promise", None)
    if report.failed and promise is not None and (said := promise(getattr(item, "function", None))):
        report.sections.append(said)
