"""`moorings cloud plan | apply | sweep | status`."""

from __future__ import annotations

import json
import time
from contextlib import asynccontextmanager

import pytest
from click.testing import CliRunner
from tests.support.dry_runs import plan_of
from tests.support.token_kubeconfig import KUBECONFIG

from moorings_cloud.cli import cloud as command
from moorings_cloud.cli import session, verbs
from moorings_cloud.controller.component import CloudController
from moorings_cloud.engine.model import Observed
from moorings_testing import in_memory_api

from .controlled import FAST, balanced, machine_node
from .memory_cloud import WRONG, MemoryCloud


@pytest.fixture
def cloud():
    return MemoryCloud()


@pytest.fixture
def run(cloud, monkeypatch, tmp_path):
    """Return a function that runs a verb for a cluster with two Services, one of which can't be built."""
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(KUBECONFIG % (1, "unused"))

    @asynccontextmanager
    async def controller_of(given, file):
        assert given == kubeconfig
        async with in_memory_api() as api:
            wrong = balanced("wrong", metadata={"annotations": {WRONG: "x"}})
            await api.create(machine_node("n1"), balanced(), wrong)
            yield CloudController(api.client, lambda cluster: cloud, "test", timing=FAST)

    monkeypatch.setattr(verbs, "controller_of", controller_of)

    def run(*words, code=0):
        result = CliRunner().invoke(command, [*words, "--kubeconfig", str(kubeconfig)])
        assert result.exit_code == code, result.output
        return result.stdout

    return run


def test_plan_says_what_would_be_done_and_why_without_doing_it(run, cloud):
    lines = [line.split() for line in run("plan").splitlines()]
    assert lines[0] == ["cluster,", "https://127.0.0.1:1"]
    assert [line[:3] for line in lines[1:3]] == [["cluster", "group/nodes", "create"], ["default/web", lines[2][1], "create"]]
    assert lines[3][:4] == ["default/wrong", "can't", "be", "made"]
    assert cloud.writes == []
    document = plan_of(run("apply", "--dry-run", "-o", "json"))
    assert document["changes"][0] == {
        "for": "cluster",
        "change": "create",
        "type": "group",
        "name": "nodes",
        "because": "it does not exist",
        "spec": {"members": ["memory://n1"]},
    }
    assert list(document["problems"]) == ["default/wrong"]


def test_apply_does_it_and_says_what_is_left(run, cloud):
    lines = [line.split() for line in run("apply", code=1).splitlines()]
    assert [line[:2] for line in lines[1:]] == [["cluster", "created"], ["default/web", "created"], ["default/wrong", "can't"]]
    assert sorted(verb for verb, _ in cloud.writes) == ["create", "create"]


def test_apply_says_why_something_could_not_be_made(run, cloud):
    cloud.most = 0
    document = json.loads(run("apply", "-o", "json", code=1))
    assert [each["type"] for each in document["done"]] == ["group"]
    assert [each["type"] for each in document["left"]] == ["balancer"]
    assert document["problems"]["default/web"] == "0 of 0 balancers"


def test_status_shows_addresses_machines_and_quotas(run):
    shown = run("status")
    assert "default/web    pending" in shown
    assert "n1    unknown to the cloud" in shown
    assert shown.splitlines()[-1].split() == ["balancers", "global", "0", "10000", "10000"]


def test_sweep_deletes_only_what_has_no_service_and_only_when_asked(run, cloud):
    orphan = Observed("balancer", "old", "default/old", {"ports": [1]}, {"id": "balancer:0"}, created=time.time() - 7300)
    foreign = Observed("balancer", "theirs", "default/old", {"ports": [1]}, {"id": "balancer:1"}, owned=False)
    cloud.resources |= {each.key: each for each in (orphan, foreign)}
    assert run("sweep").splitlines()[1].split() == ["default/old", "balancer/old", "2h", "left", "over"]
    assert cloud.writes == []
    assert json.loads(run("sweep", "--delete", "-o", "json"))["resources"][0]["name"] == "old"
    assert list(cloud.resources) == [foreign.key]
    assert run("sweep") == "nothing is left over\n"


def test_dry_runs_write_nothing_and_a_deletion_is_read_back(run, cloud, monkeypatch):
    orphan = Observed("balancer", "old", "default/old", {"ports": [1]}, {"id": "balancer:0"})
    cloud.resources[orphan.key] = orphan
    assert "balancer/old" in run("sweep", "--delete", "--dry-run")
    assert "group/nodes" in run("apply", "--dry-run")
    assert cloud.writes == []
    monkeypatch.setattr(cloud.types["balancer"], "delete", lambda observed, token: None)
    monkeypatch.setattr("moorings_cloud.cli.read_back.GRACE", 0)
    assert "still lists it" in run("sweep", "--delete", code=1)


def test_a_cluster_that_is_gone_is_swept_by_its_uid(cloud, monkeypatch, tmp_path):
    owners = []

    def make(cluster):
        owners.append(cluster)
        return cloud

    group = Observed("group", "nodes", "cluster", {"members": []}, {"id": "group:0"})
    balancer = Observed("balancer", "old", "default/old", {"group": "group:0"}, {"id": "balancer:0"})
    cloud.resources |= {each.key: each for each in (group, balancer)}
    monkeypatch.setattr(verbs, "controller_without_cluster", lambda file: CloudController(None, make, "gone"))
    config = tmp_path / "cloud.yaml"
    config.touch()
    words = ["sweep", "--cluster", "uid-1", "--config", str(config), "--delete"]
    assert CliRunner().invoke(command, words, env={"KUBECONFIG": str(config)}).exit_code == 0
    assert (owners, cloud.resources) == (["uid-1"], {})
    assert "--cluster needs --config" in CliRunner().invoke(command, ["sweep", "--cluster", "uid-1"]).output


def test_a_cloud_without_anything_outside_is_named(tmp_path):
    config = tmp_path / "cloud.yaml"
    config.write_text("cloud: {backend: none}")
    with pytest.raises(session.NothingOutside, match="'none' has no resources outside"):
        session.controller_without_cluster(config)
