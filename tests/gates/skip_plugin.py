"""A pytest plugin that turns a skip into a failure unless `expected_skips.py` lists it, and so an xfail outside the quarantine."""

import pytest

from . import quarantine
from .expected_skips import is_expected


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return _judged((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    return _judged((yield))


def _judged(report):
    if hasattr(report, "wasxfail"):
        if report.skipped and not quarantine.cause(report.nodeid):
            del report.wasxfail  # pytest does not count a failure that has it
            report.outcome = "failed"
            report.longrepr = "unexpected xfail\nFix the test, or list it in tests/gates/quarantine.py."
    elif report.skipped:
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if not is_expected(report.nodeid, reason):
            report.outcome = "failed"
            report.longrepr = f"unexpected skip: {reason}\nProvide what the test needs, or list the skip in tests/gates/expected_skips.py."
    return report
