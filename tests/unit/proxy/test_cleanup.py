"""`moorings proxy --cleanup` fails unless the kernel shows that the backend is gone."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from moorings_core.ports.proxy import ProxyError
from moorings_proxy.standalone import cleanup


@pytest.mark.parametrize(("done", "message"), [(True, "still in the kernel: a table"), (False, "still has open connections")])
async def test_remains_are_an_error(monkeypatch, done, message):
    monkeypatch.setattr(cleanup, "DRAIN_SECONDS", 0)
    with pytest.raises(ProxyError, match=message):
        await cleanup.clean_up(SimpleNamespace(handover=AsyncMock(return_value=done), installed=lambda: ["a table"]), "ipvs")


async def test_a_backend_that_cannot_list_its_state_refuses_a_dry_run():
    proxy = SimpleNamespace(handover=AsyncMock(), installed=lambda: None)
    with pytest.raises(ProxyError, match="does not support --dry-run"):
        await cleanup.clean_up(proxy, "other", dry_run=True)
    proxy.handover.assert_not_called()
