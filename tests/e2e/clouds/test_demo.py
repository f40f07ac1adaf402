"""The command that `moorings demo` suggests at its end."""

import os
import re
from contextlib import ExitStack

import pytest

from moorings_labs.cluster import Cluster, run
from moorings_labs.pytest_plugin import MOORINGS, Watchdog
from tests.e2e.cli.interrupted_demo import interrupted_demo

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs]


@pytest.mark.timeout(900)
def test_the_shop_answers_on_each_platform_and_its_labs_stay_up(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    name = f"d{os.getpid()}"
    labs = [Cluster(f"{name}-gce"), Cluster(f"{name}-metal")]
    with ExitStack() as cleanup:
        for lab in labs:
            cleanup.callback(Watchdog(lab.name).act)
        output = run([*MOORINGS, "demo", "--name", name, "--like", "gce", "--like", "metal"], timeout=600).stderr
        assert "gce://" in output
        answering_pods = re.findall(r"asked (shop-\S+)", output)
        for lab, pod in zip(labs, answering_pods, strict=True):
            assert lab.get("pod", pod)["status"]["phase"] == "Running"
            assert f"moorings down {lab.name}" in output


@pytest.mark.timeout(600)
def test_after_ctrl_c_it_says_that_the_lab_stays(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    name = f"d{os.getpid()}-c"
    lab = Cluster(f"{name}-metal")
    with ExitStack() as cleanup:
        for like in ("metal", "gce"):
            cleanup.callback(Watchdog(f"{name}-{like}").act)
        said = interrupted_demo("--name", name, "--like", "metal", "--like", "gce", after="PROVIDER")
        assert f"`moorings down {lab.name}` deletes it" in said
        assert lab.kubectl("get", "nodes", "-o", "name")
