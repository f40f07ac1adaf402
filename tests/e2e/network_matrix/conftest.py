"""A lab for each transport, whose proxy is swapped under the running pods."""

import json
import os
from contextlib import closing
from functools import partial

import pytest

from moorings_labs.pytest_plugin import temporary_lab

from . import objects
from .covering import all_cases, covering
from .model import DIMENSIONS, GATEWAY
from .packets import Attempt, Servers, send_all
from .world import WAIT_SECONDS, World, cluster_file

STRENGTH = int(os.environ.get("MOORINGS_MATRIX_STRENGTH", "2"))
PROXIES = tuple(os.environ.get("MOORINGS_MATRIX_PROXIES", "nftables ebpf").split())
"""ipvs needs another kernel: `python -m tests.vm matrix`"""


@pytest.fixture(scope="package", params=DIMENSIONS["transport"])
def deployed(request):
    file = json.dumps(cluster_file(request.param, PROXIES[0]))
    with temporary_lab(file, request, flags=["--wait", str(WAIT_SECONDS)]) as cluster:
        yield World(cluster, request.param, PROXIES[0])


@pytest.fixture(scope="package")
def servers(deployed):
    with closing(Servers(deployed)) as servers:
        cluster = deployed.cluster
        cluster.wait_for("the gateways", lambda: _gateways_answer(deployed, servers), WAIT_SECONDS)
        deployed.apply(objects.last_service())
        for family in DIMENSIONS["family"]:  # a proxy writes the rules of one family after the other
            reachability = partial(cluster.reachability, deployed.nodes, "svc/last", family=family)
            cluster.wait_for(f"the proxies' rules for IPv{family}", reachability, WAIT_SECONDS)
        yield servers


def _gateways_answer(world, servers):
    cases = all_cases(client=[GATEWAY], policy=["none"], transport=[world.transport], proxy=[world.proxy])
    attempts = [Attempt(case, world.devices[node], world.gateway_port(node, case.family)) for case in cases for node in world.nodes]
    send_all(world, servers, attempts, seconds=2)
    if silent := [f"{attempt.case} at {attempt.first_hop}" for attempt in attempts if not attempt.is_answered]:
        raise LookupError(silent)
    return True


@pytest.fixture(scope="module", params=PROXIES)
def world(deployed, servers, request):
    if deployed.proxy != request.param:
        deployed.cluster.moorings("swap", "services", request.param, timeout=WAIT_SECONDS)
        deployed.proxy = request.param
    return deployed


@pytest.fixture
def cases(world):
    """This lab's share of the cases that cover all pairs or triples."""
    share = [case for case in covering(STRENGTH, PROXIES) if (case.transport, case.proxy) == (world.transport, world.proxy)]
    assert share
    return share


@pytest.fixture
def many_cases(world, cases):
    """For what is cheap: also every path without a policy, and with triples every case that there is."""
    policies = DIMENSIONS["policy"] if STRENGTH > 2 else ["none"]
    return sorted({*cases, *all_cases(policy=policies, transport=[world.transport], proxy=[world.proxy])})
