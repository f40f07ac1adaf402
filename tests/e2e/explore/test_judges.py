"""Each built-in judge passes a lab that is well, and fails one that a step has broken in its way."""

from pathlib import Path

import pytest

from moorings_labs import endpoints
from moorings_labs.explore import Step, Trial, Violation
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.verdicts import BadSearch, SkippedStep, StepRefused
from moorings_labs.faults import records
from moorings_labs.lab import find_lab
from moorings_labs.pytest_plugin import temporary_lab

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.alone, pytest.mark.timeout(400)]
SABOTAGE = Path(__file__).with_name("sabotage.py")
CLAIM = "moorings-explore/pvc/data-writer-local-0"
CLUSTER = """
network: {backend: wireguard}
storage: [{name: local, backend: hostpath, default: true, parameters: {shared: true, root: ../../../shared}}]
lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2}]}
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.mark.parametrize(
    ("kind", "promise", "detail"),
    [
        ("break-the-replicas", "workloads recover", "replicas has 2 of 3 pods Ready"),
        ("lose-records", "acknowledged writes survive", "data-writer-local-0 has lost"),
        ("lose-objects", "acknowledged writes survive", "the API has lost 1 of"),
        ("start-a-second-writer", "a volume never has two writers", "have both synced writes"),
        ("delete-the-policy", "denied connections never pass", "reached tcp://denied:9"),
        ("send-in-clear", "nothing is in clear text under wireguard", "UDP"),
        ("reject-requests", "requests fail only while a fault explains it", "a canary's request"),
        ("cordon", "cluster status agrees with reality", "node-1 is cordoned"),
        ("leave-a-link", "nothing leaks", "node-1 has"),
        ("fail", "operations succeed unless a fault explains it", "RuntimeError: no way"),
    ],
)
def test_a_judge_fails(lab, kind, promise, detail):
    with Trial(lab, SABOTAGE, recovery=6) as trial, pytest.raises(Violation) as caught:
        trial.play(Step(kind))
    assert caught.value.promise == promise
    assert detail in caught.value.detail
    lab.kubectl("uncordon", "node-1")
    lab.node("node-1", "ip", "link", "delete", "left-over", check=False)


def test_a_replaced_pod_range_keeps_every_promise(request):
    with temporary_lab(CLUSTER, request) as lab, Trial(lab) as trial:
        for target in ("add", "replace"):
            trial.play(Step("swap-ranges", target))
        assert [(each.refusal, each.failure) for each in trial.performances] == [("", "")] * len(trial.performances)
        assert all(node["spec"]["podCIDR"].startswith("10.20") for node in lab.get("nodes")["items"])


def test_arp_for_a_pods_address_is_no_clear_text(lab):
    with Trial(lab, SABOTAGE) as trial:
        trial.play(Step("ask-for-a-neighbour"))
        assert [(each.refusal, each.failure) for each in trial.performances] == [("", "")]


def test_a_swap_that_changes_nothing_fails(lab, monkeypatch):
    monkeypatch.setattr(Stage, "moorings", lambda *words: "")
    with Trial(lab) as trial, pytest.raises(Violation, match="has succeeded, but the cluster has nftables"):
        trial.play(Step("swap-proxy", "ebpf"))


def test_a_status_that_is_silent_about_a_dead_node_fails(lab, monkeypatch):
    """The judge asks long before the node's grace period is over."""
    monkeypatch.setattr("moorings_labs.explore.judges.status.SPARE_SECONDS", 1 - find_lab(lab.name).config.timing.node_grace)
    with Trial(lab) as trial, pytest.raises(Violation, match="it does not name node-2"):
        trial.play(Step("kill", "node-2", duration=20))


def test_a_backup_passes_unless_it_restores_older_data(lab, monkeypatch):
    moorings = Stage.moorings
    backups = []

    def naming_the_first_backup(stage, *words):
        output = moorings(stage, *words)
        if words[:2] != ("volume", "backup"):
            return output
        backups.append(output)
        return backups[0]

    monkeypatch.setattr(Stage, "moorings", naming_the_first_backup)
    with Trial(lab) as trial:
        trial.play(Step("backup", CLAIM))
        assert [each.failure or each.refusal for each in trial.performances] == [""]
        with pytest.raises(Violation, match="a backup has every acknowledged write"):
            trial.play(Step("backup", CLAIM))


def test_what_a_fault_explains_passes(lab):
    with Trial(lab) as trial:
        replica = Step("freeze", "moorings-explore/deploy/replicas", replica=1, at=1, duration=1)
        trial.play(Step("partition", "node-1", duration=5), Step("kill", "node-2", program="agent", at=1), replica)
        pods = [pod.name for fault in records.history(find_lab(lab.name)) for pod in fault.pods]
        assert pods == [f"moorings-explore/{endpoints.resolve_all(find_lab(lab.name), replica.target)[1].name}"]
        with pytest.raises(StepRefused, match="deploy/absent"):
            trial.play(Step("partition", "deploy/absent", duration=1))
        with pytest.warns(SkippedStep, match="deploy/absent"):
            trial.play(Step("partition", "deploy/absent", duration=1), Step("delay", "server", delay="1ms"))
        trial.play(Step("loss", "node-1", port=1, percent=50, duration=0.1), Step("delay", "node-2", port=7, delay="1ms", duration=2))
        assert [each.has_missed for each in trial.performances] == [True, False]
        with pytest.raises(BadSearch, match="did you mean partition"):
            trial.play(Step("partiton", "node-1"))


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("@leader('deploy/group')\ndef first(lab): return 'host', 6379", r"has to return a pod's name.*not \('host', 6379\)"),
        ("@leader('deploy/group')\ndef first(lab): return 'stranger'", "no such pod of the target runs"),
        ("@leader('sts/absent')\ndef first(lab): ...", "names no workload of the lab, which has deploy/group"),
        ("@workload(inside='clinet')\ndef ask(lab): ...", 'inside="clinet": .* has no node, host, router or running pod'),
    ],
    ids=["tuple", "stranger", "workload", "inside"],
)
def test_a_check_file_that_would_test_nothing_is_refused(lab, tmp_path, body, message):
    lab.kubectl("create", "deployment", "group", "--image=moorings.dev/busybox:1", check=False)
    lab.wait_ready("deploy/group")
    (tmp_path / "checks.py").write_text(f"from moorings_labs.explore import leader, workload\n{body}")
    with pytest.raises(BadSearch, match=message), Trial(lab, tmp_path / "checks.py"):
        pass


@pytest.mark.parametrize(("keywords", "is_certain"), [("", True), ("timing=True", False)])
@pytest.mark.parametrize("decorator", ["always(every=0.1, ", "eventually(within=0, "])
def test_a_failed_assertion_is_certain_unless_it_depends_on_timing(lab, tmp_path, decorator, keywords, is_certain):
    checks = "from moorings_labs.explore import always, eventually, step\nlosses = []\n@step\ndef lose(lab): losses.append(1)\n"
    (tmp_path / "checks.py").write_text(f"{checks}@{decorator}{keywords})\ndef nothing_is_lost(lab): assert not losses")
    with Trial(lab, tmp_path / "checks.py") as trial, pytest.raises(Violation, match="nothing is lost") as caught:
        trial.play(Step("lose"))
    assert caught.value.is_certain == is_certain
