"""The double of Compute Engine: what it refuses, and how it behaves towards whoever speaks HTTP. It says 400 where Google's schema does."""

from __future__ import annotations

import threading
import uuid

import pytest

from moorings_labs.clouds.gce import FOREVER, OWNER, GceDouble, GceError

from .gce_asking import ask, done, refusal

FIREWALL = {"name": "web", "allowed": [{"IPProtocol": "tcp", "ports": ["80", "443"]}]}
ZONE = "zones/europe-west4-a"
REGION = "regions/europe-west4"


@pytest.fixture
def double():
    with GceDouble(caller=OWNER, check_answers=True) as running:
        yield running


REFUSED = {
    "unknown path": ("GET", "global/fireballs", None, {}, "has no method"),
    "unknown method of a path": ("PUT", "global/routes/web", {}, {}, "has no method"),
    "unknown query": ("GET", "global/firewalls", None, {"fliter": "x"}, 'Unknown name "fliter"'),
    "too large a page": ("GET", "global/firewalls", None, {"maxResults": 501}, "between 0 and 500"),
    "unknown field": ("POST", "global/firewalls", FIREWALL | {"colour": "red"}, {}, 'Unknown name "colour"'),
    "unknown field in a list": ("POST", "global/firewalls", FIREWALL | {"allowed": [{"port": "80"}]}, {}, "resource.allowed[0]"),
    "number for a string": (
        "POST",
        "global/firewalls",
        FIREWALL | {"allowed": [{"IPProtocol": "tcp", "ports": [80]}]},
        {},
        "80 is no string",
    ),
    "string for a number": ("POST", "global/firewalls", FIREWALL | {"priority": "5"}, {}, "'5' is no integer"),
    "int64 that is no number": ("POST", f"{ZONE}/disks", {"name": "data", "sizeGb": "large"}, {}, "Must be an integer"),
    "value outside an enum": ("POST", "global/firewalls", FIREWALL | {"direction": "UP"}, {}, "Must be one of"),
    "name against the pattern": ("POST", "global/firewalls", FIREWALL | {"name": "Web"}, {}, "Must be a match of regex"),
    "field of the server": ("POST", f"{ZONE}/disks", {"name": "data", "status": "READY"}, {}, "output only"),
    "missing name": ("POST", "global/firewalls", {"allowed": FIREWALL["allowed"]}, {}, "'resource.name' not specified"),
    "missing query": ("POST", f"{ZONE}/instances/node-1/detachDisk", None, {}, "Required parameter: deviceName"),
    "request id that is no UUID": ("POST", "global/firewalls", FIREWALL, {"requestId": "1"}, "Must be a UUID"),
    "host bits in a range": ("POST", "global/firewalls", FIREWALL | {"sourceRanges": ["10.0.0.1/8"]}, {}, "valid IP CIDR range"),
    "network that is not there": ("POST", "global/firewalls", FIREWALL | {"network": "global/networks/no"}, {}, "cannot be found"),
    "broken filter": ("GET", "global/firewalls", None, {"filter": "name = "}, "Invalid list filter"),
}


@pytest.mark.parametrize("case", REFUSED, ids=str)
def test_refused_with_400(double, case):
    method, path, body, query, message = REFUSED[case]
    status, answer = ask(double, method, path, body, **query)
    assert status == 400, answer
    assert message in answer["error"]["message"]
    assert not double.list("firewalls")


def test_unchanged_resource_can_be_written_back(double):
    done(ask(double, "POST", "global/firewalls", FIREWALL))
    _, firewall = ask(double, "GET", "global/firewalls/web")
    done(ask(double, "PUT", "global/firewalls/web", firewall | {"priority": 5}))
    assert double.get("global/firewalls/web") == firewall | {"priority": 5}


def test_names_are_taken_once_and_missing_resources_are_404(double):
    done(ask(double, "POST", "global/firewalls", FIREWALL))
    assert refusal(ask(double, "POST", "global/firewalls", FIREWALL)) == (409, "alreadyExists")
    assert refusal(ask(double, "DELETE", "global/firewalls/other")) == (404, "notFound")


def test_repeated_request_id_acts_once(double):
    request = str(uuid.uuid4())
    first = done(ask(double, "POST", "global/firewalls", FIREWALL, requestId=request))
    assert done(ask(double, "POST", "global/firewalls", FIREWALL, requestId=request))["name"] == first["name"]
    assert first["clientOperationId"] == request


def test_stale_fingerprint_is_412(double):
    subnetwork = f"{REGION}/subnetworks/default"
    old = double.get(subnetwork)["fingerprint"]
    pods = {"secondaryIpRanges": [{"rangeName": "pods", "ipCidrRange": "10.200.0.0/16"}]}
    done(ask(double, "PATCH", subnetwork, pods | {"fingerprint": old}))
    assert refusal(ask(double, "PATCH", subnetwork, pods | {"fingerprint": old})) == (412, "conditionNotMet")
    assert refusal(ask(double, "PATCH", subnetwork, pods)) == (412, "conditionNotMet")


def test_quota(double):
    double.limits["FIREWALLS"] = 1
    done(ask(double, "POST", "global/firewalls", FIREWALL))
    assert refusal(ask(double, "POST", "global/firewalls", FIREWALL | {"name": "more"})) == (403, "quotaExceeded")
    _, project = ask(double, "GET", "")
    assert {"metric": "FIREWALLS", "limit": 1.0, "usage": 1.0} in project["quotas"]


def test_operation_that_runs_keeps_others_from_the_resource(double):
    double.operation_seconds = FOREVER
    _, operation = ask(double, "POST", "global/firewalls", FIREWALL)
    assert operation["status"] == "PENDING"
    assert refusal(ask(double, "DELETE", "global/firewalls/web")) == (400, "resourceNotReady")
    waiting = threading.Thread(target=lambda: answers.append(ask(double, "POST", f"global/operations/{operation['name']}/wait")))
    answers = []
    waiting.start()
    double.finish_operations()
    waiting.join(10)
    assert done(answers[0])["progress"] == 100


def test_late_operation_takes_effect_when_it_ends(double):
    double.add_instance("node-1")
    double.add_disk("data")
    double.on_call = lambda call: setattr(call, "operation_seconds", FOREVER if call.method == "instances.detachDisk" else None)
    done(ask(double, "POST", f"{ZONE}/instances/node-1/attachDisk", {"source": f"{ZONE}/disks/data", "deviceName": "data"}))
    ask(double, "POST", f"{ZONE}/instances/node-1/detachDisk", deviceName="data")
    assert double.get(f"{ZONE}/disks/data")["users"]
    double.finish_operations()
    assert "users" not in double.get(f"{ZONE}/disks/data")


def test_hook_can_refuse_fail_and_lose_the_answer(double):
    def hook(call):
        if call.body.get("name") == "refused":
            raise GceError(503, "backendError", "Try again.")
        if call.body.get("name") == "failed":
            call.operation_error = ("INTERNAL_ERROR", "Failed.")
        call.lose_answer = call.body.get("name") == "lost"

    double.on_call = hook
    assert refusal(ask(double, "POST", "global/firewalls", FIREWALL | {"name": "refused"})) == (503, "backendError")
    _, operation = ask(double, "POST", "global/firewalls", FIREWALL | {"name": "failed"})
    assert operation["error"]["errors"] == [{"code": "INTERNAL_ERROR", "message": "Failed."}]
    with pytest.raises(ConnectionError):
        ask(double, "POST", "global/firewalls", FIREWALL | {"name": "lost"})
    assert [firewall["name"] for firewall in double.list("firewalls")] == ["lost"]
    assert [call.status for call in double.writes()] == [503, 200, 200]


FILTERS = {
    "name eq node-.*": ["node-1", "node-2"],
    "name ne node-1": ["other", "node-2"],
    '(name eq ".*") (labels.pool eq a)': ["node-1"],
    "labels.pool=a": ["node-1"],
    "labels.pool:*": ["node-1", "node-2"],
    "labels.pool=a OR name=other": ["node-1", "other"],
    "(labels.pool = b) AND (status = RUNNING)": ["node-2"],
    "NOT labels.pool:*": ["other"],
    "networkInterfaces.network eq .*/default$": ["node-1", "node-2", "other"],
}


def test_filters_fields_and_pages(double):
    for name, labels in {"node-1": {"pool": "a"}, "node-2": {"pool": "b"}, "other": {}}.items():
        double.add_instance(name, labels=labels)
    for text, names in FILTERS.items():
        _, answer = ask(double, "GET", f"{ZONE}/instances", filter=text)
        assert {item["name"] for item in answer.get("items", ())} == set(names), text
    _, answer = ask(double, "GET", f"{ZONE}/instances", fields="items(name,labels/pool),nextPageToken", maxResults=1)
    assert answer["items"] == [{"name": "node-1", "labels": {"pool": "a"}}]
    _, answer = ask(double, "GET", f"{ZONE}/instances", maxResults=5, pageToken=answer["nextPageToken"])
    assert [item["name"] for item in answer["items"]] == ["node-2", "other"] and "nextPageToken" not in answer
