"""What is said of pods and of workloads that are allowed and yet not good.

Cases follow those of upstream's pkg/api/pod/warnings_test.go.
"""

from __future__ import annotations

import re

import pytest

from moorings_core.kubernetes.apis.core.pod.warnings.pod import of_pod, of_template
from moorings_core.kubernetes.apis.warnings import of_deletion, of_given, of_write

from .objects import resource
from .warned_pods import FRACTION, SPECS

ANNOTATED = "metadata.annotations"
APP_ARMOR, SECCOMP = "container.apparmor.security.beta.kubernetes.io/foo", "container.seccomp.security.alpha.kubernetes.io/foo"
OLD_PROFILE = 'deprecated since v1.30; use the "appArmorProfile" field instead'
OLD_FILTER = 'non-functional in v1.27+; use the "seccompProfile" field instead'
HOSTNAME, NAMES = "the Pod's hostname", "Pod names and hostnames"
NAME = "this is used in {}, which can result in surprising behavior; a DNS label is recommended: [must not contain dots]"


@pytest.mark.parametrize(("spec", "told"), SPECS.values(), ids=SPECS)
def test_warnings_about_pod_specs(spec, told):
    assert of_pod({"metadata": {"name": "x"}, "spec": spec}, None) == told
    under = [re.sub(r"(^| )spec\.", r"\1spec.template.spec.", text) for text in told]
    assert of_template({"spec": spec}, "spec.template") == under


@pytest.mark.parametrize(
    ("annotations", "container", "pod", "told"),
    [
        (
            {"scheduler.alpha.kubernetes.io/critical-pod": ""},
            {},
            {},
            ['non-functional in v1.16+; use the "priorityClassName" field instead'],
        ),
        ({"seccomp.security.alpha.kubernetes.io/pod": "x"}, {}, {}, [OLD_FILTER]),
        ({"seccomp.security.alpha.kubernetes.io/pod": "x"}, {}, {"seccompProfile": {"type": "Unconfined"}}, []),
        ({SECCOMP: "x"}, {}, {"seccompProfile": {"type": "Unconfined"}}, [OLD_FILTER]),
        ({SECCOMP: "x"}, {"seccompProfile": {"type": "Unconfined"}}, {}, []),
        ({APP_ARMOR: "unconfined"}, {}, {}, [OLD_PROFILE]),
        ({APP_ARMOR: "unconfined"}, {}, {"appArmorProfile": {"type": "Unconfined"}}, []),
        ({APP_ARMOR: "localhost/a"}, {}, {"appArmorProfile": {"type": "Localhost", "localhostProfile": "b"}}, [OLD_PROFILE]),
        ({APP_ARMOR: "localhost/a"}, {}, {"appArmorProfile": {"type": "Localhost", "localhostProfile": "a"}}, []),
        ({APP_ARMOR: "unconfined"}, {"appArmorProfile": {"type": "RuntimeDefault"}}, {}, []),
        ({"other": "x"}, {}, {}, []),
    ],
)
def test_warnings_about_annotations(annotations, container, pod, told):
    spec = {"containers": [{"name": "foo", "securityContext": container}], "securityContext": pod}
    said = [f"{ANNOTATED}[{next(iter(annotations))}]: {words}" for words in told]
    pod = {"metadata": {"name": "x", "annotations": annotations}, "spec": spec}
    assert [*of_given(resource("", "pods"), pod), *of_pod(pod, None)] == said
    assert of_template({"metadata": {"annotations": annotations}, "spec": spec}, "template") == [f"template.{text}" for text in said]


def test_an_updated_pod_has_no_warnings():
    pod = {"metadata": {"name": "a.b"}, "spec": {"terminationGracePeriodSeconds": -1}}
    assert of_pod(pod, None)[0] == f"metadata.name: {NAME.format(HOSTNAME)}"
    assert of_pod(pod, pod) == []


def test_no_template():
    assert of_template(None, "spec.template") == []


BAD = {"spec": {"imagePullSecrets": [{}]}}
EMPTY = 'spec.imagePullSecrets[0].name: invalid empty name ""'
NAMED = f"metadata.name: {NAME.format(NAMES)}"


@pytest.mark.parametrize(
    ("group", "plural", "body", "created", "changed"),
    [
        ("apps", "deployments", {"spec": {"template": BAD}}, [NAMED, f"spec.template.{EMPTY}"], [f"spec.template.{EMPTY}"]),
        ("apps", "replicasets", {"spec": {"template": BAD}}, [NAMED, f"spec.template.{EMPTY}"], [f"spec.template.{EMPTY}"]),
        ("apps", "statefulsets", {"spec": {"template": BAD}}, [f"spec.template.{EMPTY}"], [f"spec.template.{EMPTY}"]),
        ("batch", "jobs", {"spec": {"template": BAD}}, [NAMED, f"spec.template.{EMPTY}"], [f"spec.template.{EMPTY}"]),
        ("", "podtemplates", {"template": BAD}, [f"template.{EMPTY}"], [f"template.{EMPTY}"]),
        (
            "batch",
            "cronjobs",
            {"spec": {"schedule": "@daily", "jobTemplate": {"spec": {"template": BAD}}}},
            [NAMED, f"spec.jobTemplate.spec.template.{EMPTY}"],
            [f"spec.jobTemplate.spec.template.{EMPTY}"],
        ),
    ],
)
def test_warnings_about_workloads(group, plural, body, created, changed):
    kind = resource(group, plural)
    first, second = ({"metadata": {"name": "a.b", "generation": generation}, **body} for generation in (1, 2))
    assert of_write(kind, first, None) == created
    assert of_write(kind, second, first) == changed
    assert of_write(kind, first, first) == []


def test_a_daemon_set_counts_its_templates():
    kind = resource("apps", "daemonsets")
    one, two = (
        {"metadata": {"name": "x", "annotations": {"deprecated.daemonset.template.generation": n}}, "spec": {"template": BAD}} for n in "12"
    )
    assert of_write(kind, one, None) == of_write(kind, two, one) == [f"spec.template.{EMPTY}"]
    assert of_write(kind, {**one, "metadata": {**one["metadata"], "generation": 2}}, one) == []


def test_a_replication_controller_has_warnings_about_its_old_template():
    kind = resource("", "replicationcontrollers")
    bad, good = ({"metadata": {"name": "x", "generation": n}, "spec": {"template": made}} for n, made in ((1, BAD), (2, {"spec": {}})))
    assert of_write(kind, good, bad) == [f"spec.template.{EMPTY}"]
    assert of_write(kind, {**bad, "metadata": {"name": "x", "generation": 3}}, good) == []


def test_warnings_about_jobs_with_many_indexes():
    spec = {"completionMode": "Indexed", "completions": 100_001, "parallelism": 10_001}
    kind, made = resource("batch", "jobs"), {"metadata": {"name": "x", "generation": 1}, "spec": spec}
    assert [text.partition(" with ")[0] for text in of_write(kind, made, None)] == ["spec: In Indexed Jobs"]
    assert of_write(kind, {**made, "spec": {**spec, "parallelism": 10_000}}, None) == []
    assert of_write(kind, {**made, "spec": {**spec, "completionMode": "NonIndexed"}}, None) == []


def test_a_stateful_set_always_has_warnings_about_its_claims():
    claim = {"spec": {"resources": {"requests": {"storage": "4m"}}}}
    made = {"metadata": {"name": "x", "generation": 1}, "spec": {"volumeClaimTemplates": [claim], "revisionHistoryLimit": -1}}
    kind, words = resource("apps", "statefulsets"), "a negative value retains all historical revisions; a value >= 0 is recommended"
    for before, below in ((None, ""), (made, ".Spec")):
        assert of_write(kind, made, before) == [
            f"spec.volumeClaimTemplates[0]{below}.resources.requests[storage]: {FRACTION}",
            f"spec.revisionHistoryLimit: {words}",
        ]


def test_warnings_about_time_zones_in_schedules():
    made = {"metadata": {"name": "x", "generation": 1}, "spec": {"schedule": "TZ=UTC * * * * *", "jobTemplate": {"spec": {}}}}
    kind = resource("batch", "cronjobs")
    assert [text.partition(",")[0] for text in of_write(kind, made, made)] == ["cannot use TZ or CRON_TZ in spec.spec.schedule"]
    assert of_write(kind, made, None) == []  # which is refused


def test_a_job_that_leaves_its_pods():
    assert [text.partition(";")[0] for text in of_deletion(resource("batch", "jobs"))] == [
        "child pods are preserved by default when jobs are deleted"
    ]
    assert of_deletion(resource("batch", "cronjobs")) == []
