"""`moorings doctor` runs checks in threads, and two threads that import from one package can make each other fail."""

import json
import sys

import pytest

from moorings_labs.cluster import run

pytestmark = pytest.mark.lab
DOCTOR_THAT_NAMES_IMPORTS = """
import sys
import threading

from moorings_labs.cli.doctor import doctor_command

def report(event, arguments):
    if event == "import" and threading.current_thread().name.startswith("ThreadPoolExecutor"):
        print("imported in a thread:", arguments[0], file=sys.stderr)

sys.addaudithook(report)
doctor_command(["-f", "demo", "-o", "json"])
"""


def test_checks_that_run_side_by_side_import_none_of_our_modules():
    done = run([sys.executable, "-c", DOCTOR_THAT_NAMES_IMPORTS], check=False)
    verdicts = {check["name"]: check["verdict"] for check in json.loads(done.stdout)["checks"]}
    assert verdicts["cluster file"] == "ok"
    assert "imported in a thread: moorings" not in done.stderr
