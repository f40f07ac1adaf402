"""The controllers of a cluster on AWS: what a user sees."""

from __future__ import annotations

from unittest.mock import AsyncMock, Mock

import pytest
from tests.unit.cloud.controlled import balanced, controlled, found, gone, reason

from moorings_cloud.controller.node_plan import has_taint
from moorings_core.client.resources import NODES, SERVICES
from moorings_core.health.check.exposure import check_load_balancer
from moorings_core.ports.cloud import UNINITIALIZED
from moorings_core.ports.findings import Failed
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.aws.account import Profile
from moorings_testing import node, until

from .aws_account import Account, Cluster, clients_for


@pytest.fixture
def account():
    with AwsDouble() as double:
        yield Account(double, clients_for(double))


async def test_nodes_and_services_get_what_aws_has(api, account):
    """A node learns its machine, a Service its load balancer, and nothing is left of both."""
    cluster = Cluster(account)
    machines = [account.ec2.describe_instances(InstanceIds=[each])["Reservations"][0]["Instances"][0] for each in account.machines]
    names = [each["PrivateDnsName"] for each in machines]
    taint = {"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}
    await api.create(*(node(name, taints=[taint], podCIDRs=[f"10.64.{n}.0/24"]) for n, name in enumerate(names)))
    async with controlled(api, cluster.provider, routes=True):

        async def known():
            nodes = [await api.client.get(NODES, name) for name in names]
            return None if any(has_taint(each, UNINITIALIZED) for each in nodes) else nodes

        nodes = await until(known, "the nodes are initialized")
        assert [each["spec"]["providerID"].rpartition("/")[2] for each in nodes] == account.machines
        assert nodes[0]["metadata"]["labels"]["topology.kubernetes.io/zone"] == "eu-central-1a"
        assert nodes[0]["metadata"]["labels"]["node.kubernetes.io/instance-type"] == "m5.large"
        await until(lambda: "route 10.64.1.0/24" in account.left(), "pods are routed")

        await api.create(balanced())

        async def served():
            return (((await found(api))["status"].get("loadBalancer") or {}).get("ingress") or [{}])[0].get("hostname")

        name = await until(served, "the Service has a name")
        (made,) = account.elb.describe_load_balancers()["LoadBalancers"]
        assert name == made["DNSName"]

        def targets():
            (group,) = account.double.elb.target_groups.values()
            return sorted(group.targets) == sorted(account.machines)

        await until(targets, "both nodes get traffic")
        await api.client.delete(SERVICES, "web", "default")
        await gone(api)
        await reason(api, "DeletedLoadBalancer")
        await until(lambda: all(each.startswith("route ") for each in account.left()), "nothing is left")
    cluster.close()


async def test_a_machine_that_is_newer_than_the_server_is_opened_to_load_balancers_at_once(api, account):
    cluster = Cluster(account)
    async with controlled(api, cluster.provider):
        await api.create(balanced())
        await reason(api, "EnsuredLoadBalancer")
        (machine,) = account.double.add_instances(["later"])
        await api.create(node("later", providerID=f"aws:///eu-central-1a/{machine}"))
        await until(lambda: "security group default" in account.left(), "the node's group admits load balancers")
    cluster.close()


@pytest.mark.slow
async def test_the_check_does_not_wait_for_a_load_balancer_that_the_account_may_not_have(api, account):
    account.double.profile = Profile(allows_load_balancers=False)
    cluster = Cluster(account)
    async with controlled(api, cluster.provider):
        await api.create(balanced())
        context = Mock(client=api.client, service=AsyncMock(return_value=await found(api)))
        context.settings.timeout = 30
        context.workspace.read = lambda resource, item: found(api)
        with pytest.raises(Failed) as caught:
            await check_load_balancer(context)
    cluster.close()
    (failure,) = caught.value.failures
    assert "ask AWS Support" in failure.observed
    assert "the cloud account" in failure.cause
