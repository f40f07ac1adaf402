"""Every setting accepts every spelling of a duration; Kubernetes' API accepts only Go's."""

import pytest

from moorings_core.base.values.durations import parse_duration, parse_nanoseconds, seconds_of
from moorings_core.capacity import trace_values
from moorings_core.config import load_text

SPELLINGS = {"0": 0, "0m": 0, "500ms": 0.5, "1.5m": 90, "1.s": 1, ".5s": 0.5, "1H30M": 5400, "30m1h": 5400, "007d": 604800, "5µs": 5e-6}


@pytest.mark.parametrize(("text", "seconds"), SPELLINGS.items())
def test_settings_accept_every_spelling(text, seconds):
    assert load_text(f"kubelet: {{endpointDrainTimeout: {text}}}").kubelet.endpoint_drain_timeout == seconds
    assert trace_values.seconds(text) == seconds
    assert repr(seconds_of(text)) == repr(seconds)


@pytest.mark.parametrize("text", ["", "5", "s", ".s", "-1s", "1w", "1h 5m", "1e3s", "1..2s", pytest.param("9" * 10**6 + "s", id="huge")])
def test_other_texts_are_no_duration(text):
    assert seconds_of(text) is None


@pytest.mark.parametrize("text", ["1d", "1H", "9223372036854775808ns"])
def test_the_api_refuses_what_go_refuses(text):
    with pytest.raises(ValueError, match="time: "):
        parse_duration(text)


def test_nanoseconds_are_exact():
    assert parse_nanoseconds("-2562047h47m16.854775807s") == 1 - 2**63


def test_a_grace_period_is_rounded_up_to_seconds():
    assert load_text("kubelet: {shutdownGracePeriod: 20.5s}").kubelet.shutdown_grace_period == 21
