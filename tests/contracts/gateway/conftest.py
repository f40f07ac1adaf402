"""A module's tests share one gateway, and so need `pytestmark = pytest.mark.asyncio(loop_scope="module")`."""

import pytest_asyncio

from .world import started


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def world():
    async with started() as made:
        yield made
