"""The section `kubelet` of the cluster file."""

import pytest

from moorings_core.config import ConfigError, load_text
from moorings_core.config.diff import changed_fields


def test_hosts_have_the_kubelet_s_thresholds_and_labs_none_unless_they_ask():
    host, lab = load_text("").kubelet, load_text("lab: {}").kubelet
    assert (host.eviction_hard["nodefs.available"], host.image_gc_high_threshold_percent) == ("10%", 85)
    assert (lab.eviction_hard, lab.image_gc_high_threshold_percent) == ({}, 100)
    asking = load_text("lab: {}\nkubelet: {evictionHard: {pid.available: 100}, imageGCHighThresholdPercent: 90}").kubelet
    assert (asking.eviction_hard, asking.image_gc_high_threshold_percent) == ({"pid.available": "100"}, 90)


def test_a_change_is_shown_by_the_names_of_the_file():
    changes = changed_fields(load_text(""), load_text("kubelet: {imageGCLowThresholdPercent: 50, containerLogMaxSize: 1Mi}"))
    assert list(map(str, changes)) == ["kubelet.containerLogMaxSize: 10Mi -> 1Mi", "kubelet.imageGCLowThresholdPercent: 80 -> 50"]


@pytest.mark.parametrize(
    ("given", "values"),
    [("imageMinimumGCAge: 36h", "2m -> 36h"), ("endpointDrainTimeout: 500ms", "2s -> 0.5s"), ("overcommit: {halfLife: 90s}", "10m -> 90s")],
)
def test_a_changed_duration_is_shown_with_its_unit(given, values):
    (change,) = changed_fields(load_text(""), load_text(f"kubelet: {{{given}}}"))
    assert change.values == values


@pytest.mark.parametrize(
    ("given", "error"),
    [
        ("evictionHard: {memory.availabel: 1Gi}", "did you mean 'memory.available'"),
        ("evictionHard: {memory.available: 101%}", "a percentage from 0% to 100%"),
        ("evictionHard: {memory.available: 1GB}", "an amount such as 100Mi"),
        ("evictionHard: {memory.available: -1}", "an amount such as 100Mi"),
        ("evictionSoft: {memory.available: 1Gi}", "evictionSoftGracePeriod needs a duration for memory.available"),
        ("imageGCHighThresholdPercent: 70", r"imageGCLowThresholdPercent \(80\) has to be less"),
        ("imageMaximumGCAge: 1m", "longer than imageMinimumGCAge"),
        ("shutdownGracePeriod: 5s", "shutdownGracePeriodCriticalPods"),
        ("serializeImagePulls: true, maxParallelImagePulls: 2", "leave out"),
        ("imageCredentialProviderConfig: /etc/providers.yaml", "give both"),
        ("registryMirrors: {../etc: [https://mirror.example]}", "a registry's host"),
        ("registryMirrors: {docker.io: ['https://me:secret@mirror.example']}", "without credentials"),
        ("registryMirrors: {docker.io: [mirror.example]}", "a URL such as"),
    ],
)
def test_what_can_not_work_is_refused(given, error):
    with pytest.raises(ConfigError, match=error):
        load_text(f"kubelet: {{{given}}}")


@pytest.mark.parametrize(("given", "seconds"), [("", 2), ("endpointDrainTimeout: 0", 0), ("endpointDrainTimeout: 10s", 10)])
def test_the_endpoint_drain_can_be_made_longer_and_turned_off(given, seconds):
    assert load_text(f"kubelet: {{{given}}}").kubelet.endpoint_drain_timeout == seconds
