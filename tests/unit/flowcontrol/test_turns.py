"""Lists that need no waiting still take turns between flows."""

import asyncio

import pytest
from prometheus_client import CollectorRegistry

from moorings_core.kubernetes.api.bootstrap import create_missing
from moorings_core.kubernetes.api.flowcontrol.bootstrap_config import objects
from moorings_core.kubernetes.api.flowcontrol.priority_and_fairness import FlowControl
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

PODS = RequestInfo("", "v1", "pods", "default", "")


@pytest.mark.security(15)
async def test_a_list_does_not_wait_for_the_pending_lists_of_another_user(api):
    await create_missing(api.client, objects())
    flows, served = FlowControl(api.core.cache, CollectorRegistry()), []
    flows.start()

    async def ask(name):
        (await flows.enter(User(name, ("system:authenticated",)), "list", PODS, "")).leave()
        served.append(name)

    await asyncio.gather(*map(ask, ["loud"] * 100 + ["quiet"]))
    assert served.index("quiet") == 1 and len(served) == 101
