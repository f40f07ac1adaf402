"""The distribution's etcd, with asynchronous clients: a leader without its peers gives stale reads only if they are serializable."""

import json
import shutil

import pytest

from moorings_labs.cluster import run
from moorings_labs.explore import Step, Trial
from moorings_labs.temporary import MOORINGS
from tests.explore_real.subjects import SUBJECTS

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.alone, pytest.mark.timeout(900)]


@pytest.fixture
def project(tmp_path, monkeypatch):
    shutil.copytree(SUBJECTS["etcd"].project, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    run([*MOORINGS, "image", "build", "etcd:lab", "etcd", "--to", "etcd.tar"])
    return tmp_path


def test_a_search_finds_the_stale_read_and_draws_it(project):
    options = "-f cluster.yaml --check checks.py --only partition --durations 8s --seed 1 --rounds 3 --shrink-for 0 --repeat 0 -o json"
    done = run([*MOORINGS, "explore", *options.split()], check=False, timeout=600)
    assert done.returncode == 1, done.stderr
    report = json.loads(done.stdout)
    finding = report["finding"]
    assert finding["promise"] == "no read is stale"
    assert finding["rounds"][0][0]["options"] == {"replica": "leader", "share": "one"}
    assert report["requests"]["succeeded"] > 0 and report["faults"]["injected"] > 0
    timeline = project / finding["timeline"]
    assert all(lane in timeline.read_text() for lane in (">read 2<", ">write 0<", ">broken promise<", "f1 partition"))
    calls = list(map(json.loads, timeline.with_name("calls.jsonl").read_text().splitlines()))
    assert any(call["anomaly"] and call["call"].startswith("read(") for call in calls)


def test_linearizable_reads_pass_the_same_step_and_the_loss_of_the_clients_node(project, make_lab, monkeypatch):
    monkeypatch.setenv("SAFE", "yes")
    with Trial(make_lab(project / "cluster.yaml"), "checks.py") as trial:
        trial.play(Step("partition", "sts/etcd", replica="leader", share="one", duration=8))
        assert [each.has_reached for each in trial.performances] == [True]
        trial.play(Step("power-cut", "sts/etcd"))
    assert min(trial.outcomes()[outcome] for outcome in ("succeeded", "failed", "unknown")) > 0
