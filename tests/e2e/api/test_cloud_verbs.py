"""The verbs of docs/guides/cloud.md with a real server and the doubles: twice, killed, without permissions, and beside a second cluster."""

import json
import subprocess
import sys
from contextlib import contextmanager
from fnmatch import fnmatchcase

import pytest
from click.testing import CliRunner

from moorings_cloud.cli import cloud
from moorings_core.ports.errors import MooringsError
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble
from moorings_testing import node, service
from tests.cloud_doubles.cloud_calls import Answer, operation_of
from tests.cloud_doubles.fault_proxy import Fault, FaultProxy
from tests.cloud_doubles.fixtures import *  # noqa: F403
from tests.e2e.access.server_process import Server

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]
DENIED = "not permitted here"
REFUSALS = {
    "gce": json.dumps({"error": {"code": 403, "message": DENIED, "errors": [{"reason": "forbidden", "message": DENIED}]}}),
    "ec2": f"<Response><Errors><Error><Code>UnauthorizedOperation</Code><Message>{DENIED}</Message></Error></Errors></Response>",
    "elbv2": f"<ErrorResponse><Error><Code>AccessDenied</Code><Message>{DENIED}</Message></Error></ErrorResponse>",
}


class Gate(FaultProxy):
    """Answers 403 to the operations that match `denied`, in lower case."""

    denied = ""

    def answer(self, request):
        operation = operation_of(request)
        if fnmatchcase(operation.lower(), self.denied):
            return Answer(403, REFUSALS.get(operation.partition(".")[0], REFUSALS["gce"]).encode())
        return super().answer(request)


class Site:
    """A cluster with one node and the load balancer default/web. All sites have the same cluster name."""

    def __init__(self, root, double, gate, number):
        root.mkdir()
        self.server = Server(root)
        self.gate = gate
        self.pods = f"10.{64 + number}.0.0"
        if isinstance(double, GceDouble):
            double.add_instance(f"n{number}")
            self.machine = f"gce://{double.project}/europe-west4-a/n{number}"
            section = {"backend": "gce", "parameters": {"project": double.project, "region": "europe-west4"}}
        else:
            self.machine = f"aws:///eu-central-1a/{double.add_instances([f'n{number}'])[0]}"
            section = {"backend": "aws", "parameters": {"region": double.region, "vpc": double.ec2.default_vpc.id}}
        section["parameters"] |= {"endpoint": gate.url, "routes": True}
        (root / "cloud.yaml").write_text(json.dumps({"cloud": section, "network": {"podCIDRs": [f"{self.pods}/16"]}}))
        self.files = ["--config", str(root / "cloud.yaml"), "--kubeconfig", str(self.server.data / "pki/admin.kubeconfig")]

    def run(self, verb, *words, code=0):
        result = CliRunner().invoke(cloud, [verb, *self.files, *words])
        if isinstance(result.exception, MooringsError):
            assert code, result.exception
            return str(result.exception)
        if isinstance(result.exception, Exception):
            raise result.exception
        assert result.exit_code == code, result.output
        return result.stdout if "json" in words else result.output

    def kill_after(self, operation, verb, *words):
        self.gate.faults.append(Fault("crash_after", operation))
        with subprocess.Popen([sys.executable, "-m", "moorings_core.cli", "cloud", verb, *self.files, *words]) as process:
            self.gate.crashed = process.kill
        assert process.returncode == -9
        self.gate.dead = False


@contextmanager
def started(tmp_path, double, number):
    with Gate(double.url) as gate:
        site = Site(tmp_path / str(number), double, gate, number)
        try:
            site.server.start()
            site.server.apply(node(f"n{number}", providerID=site.machine, podCIDR=f"{site.pods}/24"), service("web", type="LoadBalancer"))
            yield site
        finally:
            site.server.stop()


@pytest.fixture(params=[GceDouble, AwsDouble])
def double(request):
    with request.param() as double:
        yield double


@pytest.fixture
def site(tmp_path, double):
    with started(tmp_path, double, 0) as site:
        yield site


def test_a_clusters_whole_life_leaves_its_namesake_alone(site, double, tmp_path):
    is_gce = isinstance(double, GceDouble)
    with started(tmp_path, double, 1) as namesake:
        namesake.run("apply")
        assert site.run("plan") == site.run("apply", "--dry-run")
        assert "pending" in site.run("status")
        assert not site.gate.writes
        site.kill_after("*orwardingRules.insert" if is_gce else "*CreateLoadBalancer", "apply")
        site.run("apply")
        assert "nothing to change" in site.run("apply")
        assert "pending" not in site.run("status")
        assert "nothing is left" in site.run("sweep", "--delete")

        site.server.kubectl("patch", "service/web", "--type=merge", "-p", '{"metadata": {"finalizers": null}}')
        site.server.kubectl("delete", "service/web")
        site.gate.denied = "*delete*"
        assert DENIED in site.run("sweep", "--delete", code=1)
        site.gate.denied = ""
        site.kill_after("*.[dD]elete*", "sweep", "--delete")
        assert "deleted" in site.run("sweep", "--delete")
        assert "nothing is left" in site.run("sweep", "--delete")

        former = ("--cluster", json.loads(site.run("plan", "-o", "json"))["cluster"], "--delete")
        assert "forbidden" in site.run("sweep", *former, "--kubeconfig", str(site.server.with_certificate("ann")), code=2)
        site.server.stop()
        if not is_gce:
            double.client("ec2").terminate_instances(InstanceIds=[site.machine.rpartition("/")[2]])
        assert "deleted" in site.run("sweep", *former)
        assert "nothing is left" in site.run("sweep", *former)
        assert "nothing to change" in namesake.run("plan")


def test_a_permission_that_the_cloud_denies_is_named(site, double):
    site.gate.denied = "*"
    for verb in ("plan", "apply", "status", "sweep"):
        assert DENIED in site.run(verb, code=1)
    site.gate.denied = "*routes.insert" if isinstance(double, GceDouble) else "*createroute"
    assert DENIED in site.run("apply", code=1)
    site.server.kubectl("delete", "service/web", "--wait=false")
    site.gate.denied = "*delete*"
    assert DENIED in json.loads(site.run("apply", "-o", "json", code=1))["problems"]["default/web"]
    site.gate.denied = ""
    site.run("apply")
    assert "web" not in site.server.kubectl("get", "services").stdout


def grant(site, verbs, resources):
    name = resources.replace(",", "-").replace("/", "-")
    site.server.kubectl("create", "clusterrole", name, f"--verb={verbs}", f"--resource={resources}")
    site.server.kubectl("create", "clusterrolebinding", name, f"--clusterrole={name}", "--user=ann")
    return "--kubeconfig", str(site.server.with_certificate("ann"))


@pytest.mark.timeout(90)
@pytest.mark.parametrize("double", [AwsDouble], indirect=True)
def test_a_user_who_may_not_list_nodes_is_told_so(site):
    """The role `view` is such a case."""
    user = grant(site, "get,list,watch", "namespaces,services,configmaps")
    for verb in ("plan", "apply", "status", "sweep"):
        assert "nodes is forbidden" in site.run(verb, *user, code=1)


@pytest.mark.parametrize("double", [AwsDouble], indirect=True)
def test_apply_fails_if_it_may_not_write_to_services_and_nodes(site):
    grant(site, "get,list,watch", "nodes")
    user = grant(site, "*", "namespaces,services,configmaps,events")
    site.server.kubectl("taint", "node", "n0", "node.cloudprovider.kubernetes.io/uninitialized=true:NoSchedule")
    output = site.run("apply", *user, code=1)
    assert "services/status" in output and "not initialized" in output
    site.run("apply")
