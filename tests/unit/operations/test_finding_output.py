"""The commands share a printer, and each keeps the text and the JSON that scripts read."""

import json

import pytest

from moorings_core.base.terminal.finding_output import exit_code
from moorings_core.cli import check, cis, cluster
from moorings_core.ports.findings import Failure, Finding, Verdict

STATUS = """\
  store         sqlite
! nodes         a is {cordoned}
                -> uncordon it
"""
CIS = """\
SKIP  1 encryption at rest  no data
FAIL  2 TLS                 too old
"""
CHECK = """\
CHECK  RESULT  DETAIL
pods   failed  a -> b

pods: a -> b
  observed: silence
  likely cause: a firewall
"""
HOP = {"hop": "a -> b", "observed": "silence", "cause": "a firewall"}


@pytest.mark.parametrize(
    ("command", "findings", "text", "last_record"),
    [
        (
            cluster,
            [Finding("store", "sqlite"), Finding.failed("nodes", "a is {cordoned}", "uncordon it")],
            STATUS,
            {"area": "nodes", "text": "a is {cordoned}", "advice": "uncordon it", "topic": "nodes"},
        ),
        (
            cis,
            [Finding("encryption at rest", "no data", verdict=Verdict.SKIPPED), Finding.failed("TLS", "too old")],
            CIS,
            {"number": 2, "name": "TLS", "result": "FAIL", "text": "too old"},
        ),
        (
            check,
            [Finding("pods", "a -> b", verdict=Verdict.FAILED, failures=(Failure(**HOP),))],
            CHECK,
            {"name": "pods", "result": "failed", "detail": "a -> b", "failures": [HOP]},
        ),
    ],
    ids=["status", "cis", "check"],
)
def test_released_output(capsys, command, findings, text, last_record):
    command.LAYOUT.show(findings)
    assert capsys.readouterr().out == text
    command.LAYOUT.show(findings, "json")
    assert json.loads(capsys.readouterr().out)[-1] == last_record


def test_only_a_failure_fails_the_command():
    assert [verdict for verdict in Verdict if exit_code([Finding("a", "b", verdict=verdict)])] == [Verdict.FAILED]
