"""A restriction that can't be applied closes a load balancer, and no Service takes what is another's. Controllers run on the doubles."""

import pytest
from tests.unit.cloud.controlled import addresses, balanced, controlled, found, given, reason

from moorings_cloud.aws.shared_access import needs
from moorings_cloud.gce import create_provider
from moorings_core.client.resources import NAMESPACES, SERVICES
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble
from moorings_labs.clouds.gce.errors import invalid
from moorings_testing import node, until

from .aws_account import Account, Cluster, clients_for

AWS = "service.beta.kubernetes.io/aws-load-balancer-"
TYPE = "networking.gke.io/load-balancer-type"
EVERYONE = {"0.0.0.0/0"}
OFFICE = ["192.0.2.0/24"]
SCATTERED = [f"10.{2 * number}.0.0/16" for number in range(100)]


async def change(api, annotations, ranges=None):
    patch = {"metadata": {"annotations": annotations}, "spec": {"loadBalancerSourceRanges": ranges}}
    await api.client.patch(SERVICES, "web", "default", patch)


async def cluster_uid(api):
    return (await api.client.get(NAMESPACES, "kube-system"))["metadata"]["uid"]


async def refusal(api, name, namespace):
    async def message():
        conditions = (await api.client.get(SERVICES, name, namespace))["status"].get("conditions") or ()
        return next((condition["message"] for condition in conditions if condition["status"] == "False"), "")

    return await until(message, f"{name} is refused")


@pytest.fixture
async def gce(api, request):
    with GceDouble() as double:
        double.add_instance("n1")
        double.add("regions/europe-west4/addresses", name="shop")
        parameters = {"project": double.project, "region": "europe-west4", "endpoint": double.url, **getattr(request, "param", {})}
        provider = create_provider(parameters, cluster=await cluster_uid(api))
        provider.read_facts()  # imports Google's client, which takes longer than the waits allow
        await api.create(node("n1", providerID=f"gce://{double.project}/europe-west4-a/n1"), balanced())
        async with controlled(api, provider):
            await given(api)
            yield double


def gce_clients(double):
    targets = {rule["IPAddress"] + "/32" for rule in double.list("forwardingRules")}
    rules = [rule for rule in double.list("firewalls") if targets.intersection(rule.get("destinationRanges", ()))]
    return {source for rule in rules for source in rule["sourceRanges"]}


@pytest.fixture(scope="module")
def aws_double():
    with AwsDouble() as double:
        yield double, clients_for(double)


@pytest.fixture
async def aws(api, aws_double):
    account = Account(*aws_double)
    cluster = await Cluster(account, await cluster_uid(api)).start()
    await api.create(node("n1", providerID=account.nodes()[0]["spec"]["providerID"]), balanced())
    async with controlled(api, cluster.provider):
        await given(api)
        yield account
    cluster.close()


def aws_clients(account):
    ids = [group for balancer in account.elb.describe_load_balancers()["LoadBalancers"] for group in balancer["SecurityGroups"]]
    groups = account.ec2.describe_security_groups(GroupIds=ids)["SecurityGroups"]
    return {source["CidrIp"] for group in groups for rule in group["IpPermissions"] for source in rule["IpRanges"]}


async def closes_and_reopens(api, clients, annotations, ranges):
    assert clients() == EVERYONE
    address = (await found(api))["status"]["loadBalancer"]
    await change(api, annotations, ranges)
    await reason(api, "LoadBalancerClosed")
    assert clients() == set()
    await change(api, None, OFFICE)
    await until(lambda: clients() == set(OFFICE), "the corrected Service admits its clients")
    assert (await found(api))["status"]["loadBalancer"] == address


@pytest.mark.parametrize(
    ("annotations", "ranges"),
    [({TYPE: "Intrenal"}, None), ({AWS + "internal": "true"}, None), ({"cloud.google.com/network-tier": "Gold"}, OFFICE)],
)
async def test_gce_closes_until_the_service_is_corrected(api, gce, annotations, ranges):
    await closes_and_reopens(api, lambda: gce_clients(gce), annotations, ranges)


async def test_gce_closes_when_google_refuses_the_ranges(api, gce):
    def refuse(call):
        if len(call.body.get("sourceRanges", ())) == len(SCATTERED):
            raise invalid("resource.sourceRanges", "", "Too many ranges.")

    gce.on_call = refuse
    await closes_and_reopens(api, lambda: gce_clients(gce), None, SCATTERED)


@pytest.mark.parametrize(
    ("gce", "annotations"),
    [
        ({}, {TYPE: "Internal", "networking.gke.io/load-balancer-subnet": "missing"}),
        ({"firewalls": False}, {TYPE: "true"}),
    ],
    indirect=["gce"],
)
async def test_gce_removes_a_public_address_that_it_must_not_or_cannot_guard(api, gce, annotations):
    await change(api, annotations)
    await reason(api, "LoadBalancerClosed")
    assert gce.list("forwardingRules") == await addresses(api) == []


@pytest.mark.parametrize(
    ("annotations", "ranges"),
    [
        (None, SCATTERED),
        ({AWS + "scheme": "intrenal"}, None),
        ({TYPE: "Internal"}, None),
        ({AWS + "internal": "true", AWS + "subnets": "missing"}, None),
        ({AWS + "security-groups": "missing"}, None),
        ({AWS + "healthcheck-interval": "soon"}, OFFICE),
    ],
)
async def test_aws_closes_until_the_service_is_corrected(api, aws, annotations, ranges):
    await closes_and_reopens(api, lambda: aws_clients(aws), annotations, ranges)


async def stays_open_after(api, clients, mistake):
    await change(api, None, OFFICE)
    await until(lambda: clients() == set(OFFICE), "the ranges are applied")
    for value in ("first", "second"):  # the second refusal shows that the first sync has ended
        await change(api, {mistake: value}, [*OFFICE, "10.0.0.0/8"])

        async def is_refused(value=value):
            return value in await refusal(api, "web", "default")

        await until(is_refused, "the mistake is reported")
    assert clients() == set(OFFICE)


async def test_other_mistakes_close_nothing_on_gce(api, gce):
    await stays_open_after(api, lambda: gce_clients(gce), "cloud.google.com/network-tier")


async def test_other_mistakes_close_nothing_on_aws(api, aws):
    await stays_open_after(api, lambda: aws_clients(aws), AWS + "healthcheck-interval")


async def test_aws_replaces_ranges_that_do_not_fit_beside_the_old_ones(api, aws):
    for ranges in (SCATTERED[:40], SCATTERED[40:80]):
        await change(api, None, ranges)
        await until(lambda ranges=ranges: aws_clients(aws) == set(ranges), "the ranges are applied")


async def test_aws_gives_no_service_the_load_balancer_of_another(api, aws):
    (balancer,) = aws.elb.describe_load_balancers()["LoadBalancers"]
    await api.create(balanced("second", metadata={"annotations": {AWS + "name": balancer["LoadBalancerName"]}}))
    assert "another Service's generated name" in await refusal(api, "second", "default")


def test_an_impossible_port_stays_out_of_the_rules_that_all_services_share():
    service = balanced(metadata={"annotations": {AWS + "healthcheck-port": "99999"}})
    assert needs(service, (30000, 32767)) == needs(balanced(), (30000, 32767))


async def test_gce_shares_an_address_within_one_namespace_only(api, gce):
    annotations = {"networking.gke.io/load-balancer-ip-addresses": "shop"}
    for name, port in (("first", 443), ("second", 444)):
        await api.create(balanced(name, ports=[{"port": port}], metadata={"annotations": annotations}))
        assert await given(api, name) == [gce.get("regions/europe-west4/addresses/shop")["address"]]
    await api.create(balanced("third", metadata={"annotations": annotations, "namespace": "kube-system"}))
    assert "another namespace" in await refusal(api, "third", "kube-system")
    assert len(gce.list("forwardingRules")) == 3
