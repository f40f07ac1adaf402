"""Metrics of dispatched requests under upstream's names."""

from prometheus_client import CollectorRegistry, generate_latest

from moorings_core.kubernetes.api.bootstrap import create_missing
from moorings_core.kubernetes.api.flowcontrol.bootstrap_config import objects
from moorings_core.kubernetes.api.flowcontrol.priority_and_fairness import FlowControl
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

POD = RequestInfo("", "v1", "pods", "default", "x")
KNOWN = ("system:authenticated",)


async def test_dispatched_requests_are_counted_by_schema_and_level(api):
    await create_missing(api.client, objects())
    registry = CollectorRegistry()
    flows = FlowControl(api.core.cache, registry)
    flows.start()
    for user in (User("a", KNOWN), User("a", KNOWN), User("b", KNOWN), User("root", ("system:masters", *KNOWN))):
        (await flows.enter(user, "get", POD, "")).leave()
    with flows.watch_tracker.track(POD, {}):
        seat = await flows.enter(User("a", KNOWN), "update", POD, "")
    executing = generate_latest(registry).decode()
    seat.latency = 0.0
    seat.leave()
    counted = generate_latest(registry).decode()
    name = "apiserver_flowcontrol_dispatched_requests_total"
    assert f'{name}{{flow_schema="global-default",priority_level="global-default"}} 4.0' in counted
    where = '{flow_schema="global-default",priority_level="global-default"}'
    assert f"apiserver_flowcontrol_current_executing_requests{where} 1.0" in executing
    assert f"apiserver_flowcontrol_current_executing_requests{where} 0.0" in counted
    assert f"apiserver_flowcontrol_current_inqueue_requests{where} 0.0" in counted
    assert f"apiserver_flowcontrol_watch_count_samples_sum{where} 1.0" in counted
    assert f'{name}{{flow_schema="exempt",priority_level="exempt"}} 1.0' in counted
