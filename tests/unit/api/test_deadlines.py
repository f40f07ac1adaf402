"""Request deadlines: the timeout parameter of a URL."""

import asyncio

import pytest

from moorings_core.base.http.message import Request
from moorings_core.base.values.durations import parse_duration
from moorings_core.kubernetes.api.requests.deadlines import timeout_of, within
from moorings_core.ports.errors import BadRequest, ServerTimeout


@pytest.mark.parametrize(
    ("text", "seconds"), [("0", 0), ("1h2m3.5s", 3723.5), ("-1.5m", -90), ("+.5s", 0.5), ("10µs", 1e-5), ("1m30s", 90)]
)
def test_durations_are_parsed_as_go_does(text, seconds):
    assert parse_duration(text) == pytest.approx(seconds)


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("bad", 'time: invalid duration "bad"'),
        ("", 'time: invalid duration ""'),
        ("5", 'time: missing unit in duration "5"'),
        ("1m5", 'time: missing unit in duration "1m5"'),
        ("1x", 'time: unknown unit "x" in duration "1x"'),
        ("9999999999h", 'time: invalid duration "9999999999h"'),
    ],
)
def test_invalid_durations_are_refused_with_go_s_message(text, said):
    with pytest.raises(ValueError) as error:
        parse_duration(text)
    assert str(error.value) == said


def test_the_timeout_parameter_sets_the_deadline():
    def seconds(query, action="list", subresource=""):
        return timeout_of(Request("GET", f"/api/v1/pods{query}", {}, b"", {}), action, subresource)

    assert [seconds(q) for q in ("", "?timeout=", "?timeout=0s", "?timeout=-1s", "?timeout=3m", "?timeout=5s")] == [None] * 5 + [5]
    with pytest.raises(BadRequest, match="invalid timeout specified in the request URL - time: invalid duration"):
        seconds("?timeout=bad")
    assert seconds("?watch=1&timeout=bad", "watch") is None
    assert seconds("?timeout=bad", "get", "log") is None, "what goes on for as long as the client wants has no deadline"


async def test_a_request_past_its_deadline_gets_a_timeout():
    with pytest.raises(ServerTimeout, match="request did not complete within the allotted timeout") as error:
        await within(0.01, asyncio.Event().wait())
    assert error.value.code == 504

    async def fails():
        raise TimeoutError("its own")

    with pytest.raises(TimeoutError, match="its own"):
        await within(5, fails())
