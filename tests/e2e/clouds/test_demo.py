"""The command that `moorings demo` suggests at its end."""

import os
import re
from contextlib import ExitStack

import pytest

from moorings_labs.cluster import Cluster, run
from moorings_labs.pytest_plugin import MOORINGS, Watchdog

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
