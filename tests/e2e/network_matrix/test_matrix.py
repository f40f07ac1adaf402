"""Real packets, `trace`, `policy trace` and `flows` agree with the model."""

from contextlib import suppress
from pathlib import Path

import pytest

from moorings_core.client.admin_client import with_client
from moorings_core.client.tracing import connections, names, queries, requests, snapshot, tracers
from moorings_labs.cluster import WaitTimeout
from moorings_labs.tracing import through_gateway, tracer
from moorings_labs.tracing.packets import with_port
from tests.e2e.lab.test_flows import flows_in, watching
from tests.support.forwarding import forwarded_packets

from . import objects
from .model import ANY_NODE, FAR, FAR_NODE_PORT, GATEWAY, NEAR, OUTSIDER, POD, guarantee, legs
from .packets import ANSWER_SECONDS, connect_all
from .world import WAIT_SECONDS

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]


def require_none(differences):
    lines = [f"{case}: {difference}" for case, difference in differences if difference]
    assert not lines, "\n".join([f"{len(lines)} cases differ from the model", *lines])


def test_the_short_cut_is_in_use_where_it_should_be(world, servers, many_cases):
    """It comes first, so that the real packets take the short cut too."""
    wanted = (POD, "pod", "other node", "none", "TCP")
    cases = [case for case in many_cases if (case.client, case.address, case.endpoint, case.policy, case.protocol) == wanted]

    def forwarded():
        return sum(forwarded_packets(world.devices[node].netns) for node in (NEAR, FAR))

    def is_in_use():
        before = forwarded()
        assert all(attempt.is_answered for attempt in connect_all(world, servers, cases))
        return forwarded() - before < len(cases)

    expected = world.proxy == "ebpf" and world.transport != "wireguard"
    world.cluster.wait_for("the expected way", lambda: is_in_use() == expected, WAIT_SECONDS)


def test_real_packets(world, servers, many_cases):
    attempts = connect_all(world, servers, many_cases)
    print(drop_counters(world))
    require_none((attempt.case, packet_difference(world, attempt)) for attempt in attempts)


def drop_counters(world):
    """UDP cases send one datagram, so a failure's output has to show whether a queue has overflowed."""
    script = "nstat -as | grep -E 'Err|Drop|Discard|NoRoute'; grep -v '^0$' /sys/class/net/*/statistics/*_dropped; true"
    backlogs = [int(line.split()[1], 16) for line in Path("/proc/net/softnet_stat").read_text().splitlines()]
    return "\n".join(
        [f"drops of the CPUs' backlogs: {backlogs}", *(f"{node}: {world.cluster.node(node, 'sh', '-c', script)}" for node in world.nodes)]
    )


def packet_difference(world, attempt):
    case = attempt.case
    expected = guarantee(case)
    if attempt.was_in_clear and not expected.may_be_in_clear:
        return "readable on the wire"
    if not expected.is_admitted:
        return attempt.server and f"admitted from {attempt.source} despite {expected.obstacle}"
    if not attempt.is_answered:
        return f"no answer to {attempt.source}" if attempt.server else "did not arrive"
    if attempt.server != world.server(case).name:
        return f"answered by {attempt.server}"
    if world.party_at(attempt.source, case) != expected.source:
        return f"the server saw {attempt.source} instead of {expected.source}"
    surely_crosses = any(ANY_NODE not in (start.node, stop.node) for start, stop in legs(case))
    if surely_crosses and case.transport != "wireguard" and not attempt.was_in_clear:
        return "the wire taps missed it"
    return ""


def request_of(case):
    return requests.Request(f"http://{objects.host_name(case.place, case.policy)}/")


def test_policy_trace_and_computed_traces(world, many_cases):
    async def read(client):
        cluster = await snapshot.read_cluster(client)
        return cluster, await tracers.read_tracer("routes", client, cluster.inventory)

    cluster, routes = with_client(world.cluster.kubeconfig, read)
    require_none((case, computed_difference(world, case, computed_legs(world, cluster, routes, case))) for case in many_cases)


def computed_legs(world, cluster, routes, case):
    """Return the paths of the leg that decides."""
    address, port = world.destination(case)
    name = {GATEWAY: f"gateway/{NEAR}", OUTSIDER: world.source_address(case)}.get(case.client, str(world.client(case)))
    [source] = names.sources(cluster.inventory, name)
    arrival = NEAR if case.client == OUTSIDER and case.address != FAR_NODE_PORT else None
    if case.address != "Ingress":
        return connections.trace_connection(cluster, source, address, case.protocol, port, arrival).paths
    [passage] = requests.trace_request(cluster, routes, source.facing(address), request_of(case), arrival)
    return [path for leg in passage.to_backends for path in leg.paths] if passage.to_gateway.allowed else passage.to_gateway.paths


def computed_difference(world, case, paths):
    expected = guarantee(case)
    if set(map(obstacle_on, paths)) != {expected.obstacle}:
        return f"expected {expected.obstacle or 'no obstacle'}, got {paths}"
    if expected.obstacle not in ("", "Ingress") or case.place.host_network:
        return ""
    sources = {world.party_at(path.source.address, case) for path in paths}
    return "" if sources == {expected.judged_as} else f"judged as {sources} instead of {expected.judged_as}"


def obstacle_on(path):
    if isinstance(path, connections.DeadEnd):
        return "no endpoint" if "no ready endpoint" in path.reason else path.reason
    if not path.egress.allowed:
        return "Egress"
    return "" if path.ingress.allowed else "Ingress"


def test_observed_traces(world, cases):
    require_none((case, trace_difference(world, case, last_trace(world, case))) for case in cases)


def last_trace(world, case):
    obstacle = guarantee(case).obstacle
    seconds = {"": ANSWER_SECONDS, "Ingress": 2}.get(obstacle, 1)  # a dropped packet takes all of its time
    options = {"size": 0, "family": case.family, "timeout": seconds, "namespace": "default"}
    client = str(world.client(case))
    if case.address == "Ingress":
        [passage] = through_gateway.trace(world.lab, queries.Origin(client, family=case.family), request_of(case), **options)
        return passage.observed[-1]
    options["source_address"] = world.source_address(case) if case.client == GATEWAY else ""
    return tracer.trace(world.lab, client, with_port(*world.destination(case)), protocol=case.protocol.lower(), **options)


def trace_difference(world, case, trace):
    obstacle = guarantee(case).obstacle
    if not obstacle:
        agrees = trace and trace.path[-1] == (case.place.node if case.place.host_network else str(world.server(case)))
    elif obstacle == "no endpoint":
        agrees = trace.drop and trace.drop.cause == "no-endpoints"
    else:
        names = ("deny",) if case.policy == "Admin Deny" else (f"default/{objects.policy_name(case.policy)}",)
        agrees = trace.drop and (trace.drop.cause, trace.drop.names) == ("policy", names) and "not applied" not in trace.drop.reason
    return "" if agrees else f"expected {obstacle or 'no obstacle'}, got {trace}"


def test_flows(world, servers, cases, tmp_path):
    """One case after another, because flows carry no token."""
    with watching(world.cluster, tmp_path / "flows", world.cluster.kubeconfig, "-A", "-o", "json") as (_, output):
        require_none((case, flow_difference(world, servers, case, output)) for case in cases if expected_flows(case))


def expected_flows(case):
    """Return the direction, the verdict and the source of each flow. A pod's node that drops a packet reports only that."""
    expected = guarantee(case)
    if expected.obstacle == "no endpoint":
        return set()
    if expected.obstacle == "Egress":
        return {("Egress", "dropped", POD)}
    flows = set()
    if case.client == POD and (expected.is_admitted or case.place.node != NEAR or case.address == "Ingress"):
        flows.add(("Egress", "allowed", POD))
    if not case.place.host_network:
        flows.add(("Ingress", "allowed" if expected.is_admitted else "dropped", expected.judged_as))
    return flows


def flow_difference(world, servers, case, output):
    earlier = flows_in(output)
    old_sources = [flow["source"] for flow in earlier]  # the gateway may still be repeating a dropped packet
    connect_all(world, servers, [case])

    def reported():
        flows = [flow for flow in flows_in(output)[len(earlier) :] if flow["source"] not in old_sources and is_about(world, case, flow)]
        return {(flow["direction"], flow["verdict"], world.party_at(flow["source"]["address"], case)) for flow in flows}

    with suppress(WaitTimeout):
        world.cluster.wait_for("the flows", lambda: reported() >= expected_flows(case), ANSWER_SECONDS)
    return "" if reported() == expected_flows(case) else f"expected {expected_flows(case)}, got {reported()}"


def is_about(world, case, flow):
    if flow["protocol"] != case.protocol:
        return False
    if flow["direction"] == "Egress":
        return flow["source"].get("pod") == world.client(case).name
    is_from_gateway = world.party_at(flow["source"]["address"], case) == GATEWAY
    if is_from_gateway and guarantee(case).judged_as != GATEWAY:
        return False
    return (flow["destination"].get("pod"), flow["destination"]["port"]) == (world.server(case).name, objects.PORTS[case.policy])
