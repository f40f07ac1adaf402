"""`lab.kubernetes` in the cluster file."""

import pytest

from moorings_core.clusters.apply import change_plan
from moorings_core.config import ConfigError, lab_kubernetes, load_text, read
from moorings_core.ports.cluster import LabKubernetes

UPSTREAM = 'lab: {kubernetes: {upstream: "1.34"}}\n'


@pytest.mark.parametrize("written", ["1.30", '"1.30"', "v1.30"])
def test_a_version_keeps_its_last_zero(tmp_path, written):
    (tmp_path / "cluster.yaml").write_text(f"lab:\n  kubernetes:\n    upstream: {written}\n")
    assert load_text(read(tmp_path / "cluster.yaml")).lab.kubernetes.upstream == "1.30"


def test_one_file_serves_both_cores():
    text = "lab: {kubernetes: {flags: {kubelet: {--v: 4, fail-swap-on: false}}}}"
    assert load_text(text).lab.kubernetes == LabKubernetes()
    upstream = lab_kubernetes.with_version(text, "1.30")
    assert load_text(upstream).lab.kubernetes == LabKubernetes("1.30", flags={"kubelet": {"v": "4", "fail-swap-on": "false"}})
    assert load_text(lab_kubernetes.with_version(upstream, "")).lab.kubernetes == LabKubernetes()


def test_several_servers_need_no_store():
    assert len(load_text('lab: {kubernetes: {upstream: "1.34"}, nodes: [{count: 3, roles: [server, node]}]}').lab.servers) == 3


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('lab: {kubernetes: "1.34"}', "lab.kubernetes: expected a mapping"),
        ("lab: {kubernetes: {upstream: latest}}", 'such as "1.34"'),
        ('lab: {kubernetes: {upstream: "1.34", flags: {kubelt: {}}}}', "did you mean 'kubelet'"),
        ('lab: {kubernetes: {upstream: "1.34", flags: {kubelet: {v: [1]}}}}', "one line of text"),
        (UPSTREAM + "server: {audit: {enabled: true}}", "server.audit: this configures moorings' core"),
        (UPSTREAM + "kubelet: {endpointDrainTimeout: 1s}", "kubelet.endpointDrainTimeout: this configures"),
        ('lab: {kubernetes: {upstream: "1.34"}, nodes: [{count: 1}, {runtime: simulated}]}', "simulate-nodes"),
        ('lab: {kubernetes: {upstream: "1.34", backends: false}}\nnetwork: {backend: routed}', "network.backend: no backend runs"),
    ],
)
def test_what_cannot_work_is_refused_by_name(text, message):
    with pytest.raises(ConfigError, match=message):
        load_text(text)


@pytest.mark.parametrize("text", ["lab: {}", UPSTREAM.replace("34", "33"), UPSTREAM + "kubelet: {seccompDefault: true}"])
def test_a_running_lab_keeps_its_programs(text):
    steps = change_plan.plan(load_text(UPSTREAM), load_text(text), "lab", ())
    assert [step.method for step in steps] == [change_plan.ApplyMethod.NEVER]


def test_upstreams_feature_gates_need_upstreams_programs():
    gates = "server: {featureGates: {AllAlpha: true}}"
    assert load_text(UPSTREAM + gates).server.feature_gates == {"AllAlpha": True}
    with pytest.raises(ConfigError, match=r"featureGates\.AllAlpha: no such field"):
        load_text(gates)
