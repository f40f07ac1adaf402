"""Who may do what at the double of Compute Engine, and the state that a lab keeps of it."""

from __future__ import annotations

import http.client
import json

import pytest

from moorings_labs.clouds.gce import CREATOR, GceDouble
from moorings_labs.clouds.gce.identity import CLOUD_PLATFORM

from .gce_asking import ask, refusal

pytestmark = pytest.mark.slow
ZONE = "zones/europe-west4-a"
DISKS = f"/compute/v1/projects/test-project/{ZONE}/disks"
TOKEN = "/computeMetadata/v1/instance/service-accounts/default/token"


def fetch(double, path, body=None, token="", source="127.0.0.1"):
    connection = http.client.HTTPConnection(double.url.removeprefix("http://"), timeout=10, source_address=(source, 0))
    try:
        connection.request("POST" if body else "GET", path, body, {"Authorization": f"Bearer {token}"} if token else {})
        response = connection.getresponse()
        return response.status, json.loads(response.read() or "{}")
    finally:
        connection.close()


def test_a_call_needs_the_permissions_of_its_method_and_of_its_fields():
    with GceDouble(caller=None) as double:
        assert refusal(fetch(double, DISKS)) == (401, "authError")
        assert fetch(double, "/token", "refresh_token=somebody-elses")[0] == 400
        user = double.add_user(["compute.disks.create"])
        token = fetch(double, "/token", f"refresh_token={user['refresh_token']}")[1]["access_token"]
        assert fetch(double, DISKS, '{"name": "plain"}', token)[0] == 200
        status, answer = fetch(double, DISKS, '{"name": "labelled", "labels": {"a": "b"}}', token)
        assert (status, "'compute.disks.setLabels'" in answer["error"]["message"]) == (403, True)
        assert refusal(fetch(double, DISKS, token=token)) == (403, "forbidden")


def test_an_instance_gets_the_token_of_its_own_account_within_its_scopes():
    with GceDouble(caller=None) as double:
        subnetwork = double.add(
            "regions/europe-west4/subnetworks", name="lo", network="global/networks/default", ipCidrRange="127.0.0.0/24"
        )
        email = double.add_service_account("servers", ["compute.disks.list"])
        for number, scopes in ((2, [CLOUD_PLATFORM]), (3, []), (4, None)):
            port = {"subnetwork": subnetwork["selfLink"], "networkIP": f"127.0.0.{number}"}
            accounts = [] if scopes is None else [{"email": email, "scopes": scopes}]
            double.add_instance(f"n{number}", networkInterfaces=[port], serviceAccounts=accounts)
        wide, narrow = (fetch(double, TOKEN, source=f"127.0.0.{number}")[1]["access_token"] for number in (2, 3))
        assert fetch(double, DISKS, token=wide)[0] == 200
        assert refusal(fetch(double, DISKS, token=narrow)) == (403, "insufficientPermissions")
        assert [fetch(double, TOKEN, source=source)[0] for source in ("127.0.0.4", "127.0.0.1")] == [404, 404]


def test_a_fresh_project_and_throttling_answer_as_google_does():
    with GceDouble(caller=CREATOR, fresh=True) as double:
        assert refusal(ask(double, "GET", "global/networks")) == (403, "accessNotConfigured")
        fetch(double, "/v1/projects/test-project/services/compute.googleapis.com:enable", "{}")
        double.faults.throttled = 0.5
        answers = [ask(double, "GET", "global/networks") for _ in range(4)]
        assert [status for status, _ in answers] == [200, 403, 200, 403]
        assert (refusal(answers[1]), double.faults.refusals["throttled"]) == ((403, "rateLimitExceeded"), 2)


def test_every_change_is_reported_and_the_state_outlives_the_process():
    saved = []
    with GceDouble() as first:
        first.on_change = lambda: saved.append(first.dump())
        first.add_instance("spot", scheduling={"provisioningModel": "SPOT", "instanceTerminationAction": "DELETE"})
        address = first.add_instance("kept")["networkInterfaces"][0]["accessConfigs"][0]["natIP"]
        token = first.add_user(["compute.disks.list"])["refresh_token"]
        ask(first, "POST", f"{ZONE}/disks", {"name": "data"})
        ask(first, "GET", f"{ZONE}/disks")
        first.preempt("spot")
        assert len(saved) == 5
    with GceDouble(caller=None) as second:
        second.restore(saved[-1])
        assert [disk["name"] for disk in fetch(second, DISKS, token=token)[1]["items"]] == ["data", "kept"]
        assert second.add_instance("new")["networkInterfaces"][0]["accessConfigs"][0]["natIP"] > address
        with pytest.raises(ValueError, match="version 2"):
            second.restore(b'{"version": 2}')
