"""KubeSchedulerConfiguration: what becomes of it, and what is refused."""

from __future__ import annotations

import pytest

from moorings_core.client.resources import NODES, PODS
from moorings_core.config import ConfigError, load_text
from moorings_core.kubernetes.scheduler.configuration import configuration
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_WEIGHTS

from .objects import node, pod

HEAD = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"


def configured(inline: str):
    return configuration(load_text(f"server:\n  scheduler: {inline}").server.scheduler)


def profile(text: str):
    return configured(f"{{profiles: [{text}]}}").profiles[0]


def arguments(plugin: str, text: str) -> str:
    return f"{{pluginConfig: [{{name: {plugin}, args: {text}}}]}}"


def test_an_extension_point_overrides_multi_point_which_overrides_the_defaults():
    everywhere = (
        "{disabled: [{name: NodePorts}, {name: ImageLocality}], enabled: [{name: NodeAffinity, weight: 7}, {name: TaintToleration}]}"
    )
    found = profile(f"{{plugins: {{multiPoint: {everywhere}, score: {{enabled: [{{name: ImageLocality, weight: 4}}]}}}}}}")
    assert found.weights == DEFAULT_WEIGHTS | {"NodeAffinity": 7, "TaintToleration": 1, "ImageLocality": 4}
    assert found.disabled == {("preFilter", "NodePorts"), ("filter", "NodePorts")}
    assert profile("{plugins: {score: {disabled: [{name: '*'}], enabled: [{name: NodeAffinity}]}}}").weights == {"NodeAffinity": 1}


SHAPE = "{shape: [{utilization: 0, score: 0}, {utilization: 100, score: 10}]}"
ON_B = "{requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: k, operator: Exists}]}]}}"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{}", "a"),
        (arguments("NodeResourcesFit", "{scoringStrategy: {type: MostAllocated}}"), "b"),
        (arguments("NodeResourcesFit", f"{{scoringStrategy: {{type: RequestedToCapacityRatio, requestedToCapacityRatio: {SHAPE}}}}}"), "b"),
        (arguments("NodeAffinity", f"{{addedAffinity: {ON_B}}}"), "b"),
    ],
)
def test_arguments_change_the_choice(text, expected):
    scheduler = OfflineScheduler([profile(text)])
    scheduler.add(NODES, [node("a"), node("b", labels={"k": ""})])
    scheduler.add(PODS, [pod("there", cpu="2", memory="4Gi", nodeName="b")])
    assert scheduler.schedule(pod(cpu="1", memory="2Gi")).result.node == expected


def test_a_file_gives_profiles_and_back_off(tmp_path):
    file = tmp_path / "scheduler.yaml"
    file.write_text(f"{HEAD}podInitialBackoffSeconds: 2\nleaderElection: {{leaderElect: true}}\nprofiles: [{{schedulerName: mine}}]")
    found = configured(str(file))
    assert found.backoff == (2, 10)
    assert found.profiles[0].name == "mine"
    assert "default-scheduler" not in [each.name for each in found.profiles]


def test_an_error_in_a_file_names_file_line_and_field(tmp_path):
    file = tmp_path / "scheduler.yaml"
    file.write_text(f"{HEAD}profiles:\n- plugins:\n    score: {{enabled: [{{name: ImageLocalty}}]}}")
    with pytest.raises(ConfigError) as error:
        configuration(str(file))
    assert f"{file}:5: profiles[0].plugins.score.enabled[0].name: " in str(error.value)
    assert "did you mean 'ImageLocality'?" in str(error.value)
    with pytest.raises(ConfigError, match="can't be read"):
        configuration(str(tmp_path / "none"))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{profile: []}", "server.scheduler.profile: no such field"),
        ("{podInitialBackoffSeconds: 11}", "podMaxBackoffSeconds"),
        ("{profiles: [{schedulerName: a}, {schedulerName: a}]}", "a is given twice"),
        ("{profiles: [{plugins: {filter: {enabled: [{name: ImageLocality}]}}}]}", "ImageLocality is no filter plugin"),
        ("{profiles: [{plugins: {multiPoint: {disabled: [{name: '*'}]}}}]}", "queueSort needs a plugin"),
        (f"{{profiles: [{arguments('NodeResourcesFit', '{scoringStrategy: {type: RequestedToCapacityRatio}}')}]}}", "needs requestedTo"),
        (f"{{profiles: [{arguments('InterPodAffinity', '{hardPodAffinityWeight: 101}')}]}}", "args.hardPodAffinityWeight: expected"),
        (f"{{profiles: [{arguments('DynamicResources', '{filterTimeout: soon}')}]}}", "expected a duration"),
        (f"{{profiles: [{arguments('DynamicResources', '{bindingTimeout: 500ms}')}]}}", "at least 1 second"),
        ("{extenders: [{urlPrefix: 'ftp://x'}]}", "extenders[0].urlPrefix: expected a URL"),
        ("{extenders: [{urlPrefix: 'http://x', prioritizeVerb: p}]}", "weight has to be at least 1"),
        ("{extenders: [{urlPrefix: 'http://x', bindVerb: b}, {urlPrefix: 'http://y', bindVerb: b}]}", "only one extender"),
        ("{extenders: [{urlPrefix: 'https://x', tlsConfig: {certData: eA==, keyData: eA==}}]}", "use keyFile"),
    ],
)
def test_what_makes_no_sense_is_refused(text, expected):
    with pytest.raises(ConfigError) as error:
        configured(text)
    assert expected in str(error.value)
