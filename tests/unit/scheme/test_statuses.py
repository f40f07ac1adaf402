"""Statuses as they are written: what a kind keeps of the one before, and what a Job may say of its run."""

from __future__ import annotations

import pytest

from moorings_core.kubernetes.apis import rest
from moorings_core.kubernetes.apis.batch.job import status_validation
from moorings_core.kubernetes.apis.registry import strategy_of

from .objects import resource

UID = {"uid": "u", "creationTimestamp": "2026-01-01T00:00:00Z"}


def written(group, plural, before, after, **spec):
    metadata = {"name": "x", "namespace": "d", **UID}
    old = {"metadata": metadata, "spec": spec, "status": before}
    new = {"metadata": dict(metadata), "spec": spec, "status": after}
    rest.prepare_update(resource(group, plural), new, old, "status")
    return new["status"]


@pytest.mark.parametrize(
    ("before", "after", "kept"),
    [
        ({"qosClass": "Burstable"}, {}, {"qosClass": "Burstable"}),
        ({}, {"podIP": "10.0.0.1"}, {"podIP": "10.0.0.1", "podIPs": [{"ip": "10.0.0.1"}]}),
        ({}, {"podIPs": [{"ip": "10.0.0.1"}]}, {"podIP": "10.0.0.1", "podIPs": [{"ip": "10.0.0.1"}]}),
        ({"resourceClaimStatuses": [{"name": "a"}]}, {}, {"resourceClaimStatuses": [{"name": "a"}]}),
    ],
)
def test_a_pod_status_update_keeps_fields_that_the_node_leaves_out(before, after, kept):
    assert written("", "pods", before, after) == kept


def test_a_volume_records_its_last_phase_transition():
    assert "lastPhaseTransitionTime" in written("", "persistentvolumes", {"phase": "Available"}, {"phase": "Bound"})


def test_stored_versions_of_a_definition_keep_the_storage_version():
    versions = [{"name": "v1", "storage": True, "served": True}]
    status = written("apiextensions.k8s.io", "customresourcedefinitions", {"storedVersions": ["v1"]}, {}, versions=versions)
    assert status["storedVersions"] == ["v1"]


INDEXED = {"completionMode": "Indexed", "completions": 5, "parallelism": 2, "backoffLimitPerIndex": 1}
COMPLETE = [{"type": kind, "status": "True"} for kind in ("SuccessCriteriaMet", "Complete")]
FAILED = [{"type": kind, "status": "True"} for kind in ("FailureTarget", "Failed")]
TIMES = {"startTime": "2026-01-01T00:00:00Z", "completionTime": "2026-01-01T00:00:01Z"}


@pytest.mark.parametrize(
    ("spec", "before", "after", "found"),
    [
        (INDEXED, {}, {"completedIndexes": "0,2-4"}, []),
        (INDEXED, {}, {"completedIndexes": "0-2-4"}, ["two parts separated by '-'"]),
        (INDEXED, {}, {"completedIndexes": "2,1"}, ["non-increasing order, previous: 2, current: 1"]),
        (INDEXED, {}, {"completedIndexes": "3-3"}, ["non-increasing order, previous: 3, current: 3"]),
        (INDEXED, {}, {"failedIndexes": "1-9"}, ['too large index: "9"']),
        (INDEXED, {}, {"completedIndexes": "0-2", "failedIndexes": "2-4"}, ["overlap at index: 2"]),
        (INDEXED, {"completedIndexes": "9"}, {"completedIndexes": "9", "active": 1}, []),
        ({}, {"succeeded": 2}, {"succeeded": 1}, ["cannot decrease the succeeded counter"]),
        ({}, {}, {"active": -1}, ["must be greater than or equal to 0"]),
        ({}, {}, {"uncountedTerminatedPods": {"succeeded": ["a", ""], "failed": ["a"]}}, ["must not be empty", 'Duplicate value: "a"']),
        ({}, {}, {"conditions": COMPLETE, **TIMES}, []),
        ({}, {}, {"conditions": COMPLETE, "startTime": TIMES["startTime"]}, ["completionTime is required for Complete jobs"]),
        ({}, {}, {"conditions": COMPLETE[1:], **TIMES}, ["without the SuccessCriteriaMet=true condition"]),
        ({}, {}, {"conditions": FAILED, "startTime": TIMES["startTime"]}, []),
        ({}, {}, {"conditions": FAILED}, ["startTime is required for finished job"]),
        ({}, {}, {"conditions": FAILED[1:], "startTime": TIMES["startTime"]}, ["without the FailureTarget=true condition"]),
        (
            {},
            {},
            {"conditions": FAILED, "startTime": TIMES["startTime"], "active": 1, "terminating": 1},
            ["active>0 is invalid", "terminating>0 is invalid"],
        ),
        (
            {},
            {"conditions": COMPLETE, **TIMES},
            {"startTime": TIMES["startTime"]},
            ["cannot disable the terminal Complete=True condition", "cannot disable the SuccessCriteriaMet=True condition"],
        ),
        ({}, {"startTime": TIMES["startTime"]}, {}, ["immutable for unsuspended job"]),
        ({"suspend": True}, {"startTime": TIMES["startTime"]}, {}, []),
        (
            {},
            {"conditions": COMPLETE, **TIMES},
            {"conditions": COMPLETE, **TIMES, "completionTime": "2025-01-01T00:00:00Z"},
            ["must be equal to or after `startTime`", "field is immutable"],
        ),
        (
            {},
            {},
            {"conditions": [*COMPLETE, *FAILED], **TIMES},
            [
                "cannot set Complete=True and Failed=true conditions",
                "cannot set Complete=True and FailureTarget=true conditions",
                "cannot set SuccessCriteriaMet=True and Failed=true conditions",
                "cannot set SuccessCriteriaMet=True and FailureTarget=true conditions",
            ],
        ),
    ],
)
def test_a_job_status_has_to_be_consistent(spec, before, after, found):
    old, new = ({"metadata": {}, "spec": spec, "status": status} for status in (before, after))
    told = [str(error) for error in status_validation.validate_status_update(new, old)]
    assert len(told) == len(found), told
    assert all(words in text for words, text in zip(found, told, strict=True)), told


@pytest.mark.parametrize(
    ("group", "plural", "may"),
    [
        ("", "configmaps", True),
        ("apps", "deployments", True),
        ("policy", "poddisruptionbudgets", False),
        ("storage.k8s.io", "csinodes", False),
    ],
)
def test_some_kinds_reject_updates_without_a_resource_version(group, plural, may):
    assert strategy_of(resource(group, plural)).allows_unconditional_update is may
