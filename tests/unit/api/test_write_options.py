"""CreateOptions, UpdateOptions, PatchOptions and DeleteOptions of requests."""

import datetime

import orjson
import pytest

from moorings_core.base.http.message import Request
from moorings_core.client.resources import PODS
from moorings_core.kubernetes.api.requests.context import Context, WriteOptions
from moorings_core.kubernetes.api.requests.request_info import parse
from moorings_core.kubernetes.api.writing import deletions
from moorings_core.kubernetes.api.writing.write_options import parse_delete_options, parse_write_options
from moorings_core.kubernetes.apis.registry import strategy_of
from moorings_core.ports.errors import BadRequest, Invalid

MAP = "/api/v1/namespaces/d/configmaps/m"
APPLY = {"content-type": "application/apply-patch+yaml"}


def written(method, query, *, headers=None, path=MAP):
    return parse_write_options(Request(method, f"{path}?{query}", headers or {}, b"", {}), parse(path))


def deleted(query="", body=None):
    return parse_delete_options(Request("DELETE", f"{MAP}?{query}", {}, b"" if body is None else orjson.dumps(body), {}), Context())


def test_write_options_are_parsed():
    assert written("POST", "dryRun=All&fieldManager=me") == WriteOptions(dry_run=True, field_manager="me")
    assert written("PUT", "", headers={"user-agent": "me/1.0 (x)"}).field_manager == "me"
    assert len(written("PUT", "", headers={"user-agent": "é" * 100}).field_manager.encode()) == 128
    assert written("PATCH", "fieldManager=me&force=True", headers=APPLY).force


@pytest.mark.parametrize(
    ("method", "query", "told"),
    [
        ("POST", "dryRun=Some", 'CreateOptions.meta.k8s.io "" is invalid: dryRun: Unsupported value: ."Some".: supported values: "All"'),
        ("PUT", "fieldValidation=Some", 'UpdateOptions.* Unsupported value: "Some": supported values: "", "Ignore", "Strict", "Warn"'),
        ("PATCH", "force=false", "PatchOptions.* force: Forbidden: may not be specified for non-apply patch"),
        ("POST", f"fieldManager={'x' * 129}", "fieldManager: Too long: may not be more than 128 bytes"),
        ("POST", "fieldManager=%C3%A9%0A", r"invalid character U\+000A \(at position 2\)"),
    ],
)
def test_invalid_write_options_are_refused(method, query, told):
    with pytest.raises(Invalid, match=told):
        written(method, query)


def test_the_query_of_a_connect_request_is_left_to_the_backend():
    assert not written("POST", "dryRun=maybe&force=1", path="/api/v1/namespaces/d/services/s/proxy").dry_run


def test_the_body_of_a_deletion_overrides_its_query():
    assert deleted("gracePeriodSeconds=5&orphanDependents=true&uid=u") == WriteOptions(grace=5, propagation="Orphan", uid="u")
    assert deleted("dryRun=All", {"gracePeriodSeconds": 3}) == WriteOptions(grace=3)
    for query in ("orphanDependents=true&propagationPolicy=Orphan", "propagationPolicy=x", "dryRun=x"):
        with pytest.raises(Invalid, match=r"DeleteOptions.meta.k8s.io"):
            deleted(query)
    with pytest.raises(BadRequest, match="invalid syntax"):
        deleted("gracePeriodSeconds=soon")


def test_a_terminating_pod_s_grace_period_can_only_be_shortened():
    now = datetime.datetime.now(datetime.UTC).replace(microsecond=0)
    marks = {"deletionTimestamp": (now + datetime.timedelta(seconds=30)).isoformat(), "deletionGracePeriodSeconds": 60}
    pod = {"metadata": {"name": "p", **marks}, "spec": {"nodeName": "n"}}
    assert [deletions.grace(strategy_of(PODS), pod, asked) for asked in (None, 60, 70, 50, -1, 0)] == [None, None, None, 50, 1, 0]
    shorter = deletions.mark_deleted(strategy_of(PODS), pod, [], 50)["metadata"]
    assert (shorter["deletionTimestamp"], shorter["deletionGracePeriodSeconds"]) == (f"{now + datetime.timedelta(seconds=20):%FT%TZ}", 50)
    assert deletions.mark_deleted(strategy_of(PODS), pod, [], 20)["metadata"]["deletionGracePeriodSeconds"] == 1
