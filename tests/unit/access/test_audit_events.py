"""Audit events: the fast encoding equals the general one; secrets are not recorded; long events are truncated."""

from __future__ import annotations

import orjson
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.http.message import Request, Response
from moorings_core.base.limits import MAX_AUDIT_CAUSES, MAX_AUDIT_EVENT_BYTES, MAX_AUDIT_MESSAGE_LENGTH
from moorings_core.config.audit_policy import METADATA, RESPONSE
from moorings_core.kubernetes.api.access.attributes import Attributes, Decision
from moorings_core.kubernetes.api.audit.events import event, line
from moorings_core.kubernetes.api.audit.policy import RequestAuditConfig
from moorings_core.kubernetes.api.audit.request_stages import Entry, Trail
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

words = st.text(st.characters(codec="utf-8"), max_size=12) | st.sampled_from(["", "pods", 'a"b', "\\", "\n", "ä", "default"])
word_tuples = st.lists(words, max_size=3).map(tuple)
users = st.builds(User, words, word_tuples, words, st.dictionaries(words, word_tuples, max_size=2))
targets = st.none() | st.builds(RequestInfo, words, words, words, words, words, words)


@given(
    user=users,
    target=targets,
    decision=st.builds(Decision, st.booleans(), words),
    status=st.integers(100, 599),
    stage=st.sampled_from(["ResponseComplete", "ResponseStarted", "RequestReceived"]),
    agent=words,
    url=words,
    made=words,
    at=st.floats(0, 4e9),
    body=st.sampled_from([b"", b'{"kind":"Status","code":404,"reason":"NotFound"}']),
)
def test_both_paths_return_the_same(user, target, decision, status, stage, agent, url, made, at, body):
    request = Request("GET", url, {"user-agent": agent} if agent else {}, b"", {}, remote="192.0.2.1")
    place = (target.group, target.plural, target.subresource, target.namespace, target.name) if target else ()
    asked = Attributes(user, "get", *place)
    trail = Trail(
        lambda _: None, RequestAuditConfig(METADATA, frozenset(), False), request, asked, target, "an-id", at, None, decision, made
    )
    entry = Entry(trail, stage, at + 0.25, status, body)
    assert orjson.loads(line(entry)) == orjson.loads(orjson.dumps(event(entry)))
    assert line(entry).endswith(b"}\n")
    assert line(entry).count(b"\n") == 1


def recorded(plural, body, *, status=422, level=METADATA, request=b"", subresource="", allowed=True, agent=""):
    """Return the event of a response, as it is written to the file."""
    asked = Attributes(User("ann"), "patch", "", plural, subresource, "team", "mine")
    sent = Request("PUT", "/", {"user-agent": agent, "content-type": "application/json"}, request, {}, remote="192.0.2.1")
    put = []
    trail = Trail(
        put.append,
        RequestAuditConfig(level, frozenset(["ResponseComplete"]), False),
        sent,
        asked,
        RequestInfo("", "v1", plural, "team", "mine"),
        "i",
    )
    trail.decision = Decision(allowed, "")
    trail.answered(Response(status, orjson.dumps(body)))
    written = line(put[0])
    assert len(written) <= MAX_AUDIT_EVENT_BYTES
    return orjson.loads(written)


def refusal(reason, message, *causes):
    details = {"name": "mine", "causes": [{"reason": "FieldValueInvalid", "message": c, "field": "data"} for c in causes]}
    return {"kind": "Status", "status": "Failure", "reason": reason, "message": message, "details": details}


def test_audit_messages_do_not_quote_secrets():
    told = recorded("secrets", refusal("Invalid", "Invalid value: treasure", "Invalid value: treasure"))["responseStatus"]
    assert told["details"] == {"name": "mine", "causes": [{"reason": "FieldValueInvalid", "field": "data"}]}
    assert (told["reason"], told["code"]) == ("Invalid", 422) and "message" not in told
    assert recorded("secrets", refusal("NotFound", "not found"))["responseStatus"]["message"] == "not found"
    assert recorded("secrets", refusal("Forbidden", "no right"), allowed=False)["responseStatus"]["message"] == "no right"
    assert "message" not in recorded("secrets", refusal("Forbidden", "denied the request: treasure"))["responseStatus"]
    assert recorded("pods", refusal("Invalid", "wrong"))["responseStatus"]["message"] == "wrong"


def test_secrets_on_other_paths_and_proxied_bodies_are_not_recorded():
    secret = orjson.dumps({"kind": "Secret", "data": {"word": "treasure"}})
    assert "requestObject" not in recorded("pods", refusal("BadRequest", "wrong kind"), level=RESPONSE, request=secret)
    proxied = recorded("services", {"word": "treasure"}, status=200, level=RESPONSE, subresource="proxy")
    assert not {"requestObject", "responseObject"} & proxied.keys()


def test_long_audit_events_are_truncated():
    long = "x" * (MAX_AUDIT_MESSAGE_LENGTH + 1)
    told = recorded("pods", refusal("Invalid", long, *[long] * (MAX_AUDIT_CAUSES + 1)), agent=long)
    assert told["responseStatus"]["message"] == f"{long[:-1]}...TRUNCATED"
    assert [len(cause["message"]) for cause in told["responseStatus"]["details"]["causes"]] == [len(long) + 11] * MAX_AUDIT_CAUSES
    assert told["userAgent"].endswith("x...TRUNCATED")
    for size in (MAX_AUDIT_EVENT_BYTES - 100, MAX_AUDIT_EVENT_BYTES + 1):
        event_ = recorded("pods", {"kind": "Pod", "word": "x" * size}, status=200, level=RESPONSE)
        assert "responseObject" not in event_ and event_["annotations"]["audit.k8s.io/truncated"] == "true"
