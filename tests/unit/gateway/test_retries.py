"""Retry policies of routes, and the channel that has their field."""

import pytest

from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from moorings_gateway.controller.features import features
from moorings_gateway.controller.install import install
from moorings_gateway.controller.route_rules import retry_of
from moorings_gateway.crds.definitions import definitions


@pytest.mark.parametrize(
    ("retry", "timeouts", "attempts", "on_timeout"),
    [
        ({}, {}, 3, False),
        ({"attempts": 1000, "backoff": "0s"}, {"request": "1s"}, 10, False),
        ({"attempts": 5}, {"backendRequest": "1s", "request": "0s"}, 5, True),
        ({"attempts": 5}, {"backendRequest": "1s", "request": "3500ms"}, 2, True),
        ({"attempts": 5}, {"backendRequest": "1s", "request": "1500ms"}, 5, False),
    ],
)
def test_timeouts_are_retried_within_the_request_s(retry, timeouts, attempts, on_timeout):
    assert retry_of({"retry": retry, "timeouts": timeouts}) == {"attempts": attempts, "codes": [], "onTimeout": on_timeout}


@pytest.mark.parametrize(("retry", "said"), [({"backoff": "10ms"}, "retry.backoff"), ({"codes": [500, 429]}, "429 can't be retried")])
def test_what_can_not_be_done_is_refused(retry, said):
    with pytest.raises(ValueError, match="retry") as refused:
        retry_of({"retry": retry})
    assert said in str(refused.value)


@pytest.mark.slow
async def test_the_experimental_channel_replaces_the_standard_one_and_stays(api):
    channels = [await install(api.client, each) for each in ("standard", "experimental", "standard")]
    assert ["HTTPRouteRetry" in features(each) for each in channels] == [False, True, True]
    for wanted in definitions("experimental"):
        present = await api.client.get(CUSTOM_RESOURCE_DEFINITIONS, wanted["metadata"]["name"])
        assert [each["schema"] for each in present["spec"]["versions"]] == [each["schema"] for each in wanted["spec"]["versions"]]
