"""The generated types of objects match their sources, catch mistakes, and cost nothing at run time."""

import runpy
import subprocess
import sys

import pytest

from moorings_core.ports import kinds
from tests.gates.suite import ROOT

PROGRAM = """\
from moorings_core.ports import kinds
from moorings_core.ports.objects import name_of

def right(service: kinds.Service, move: kinds.VolumeMove) -> tuple[int, str, str]:
    return service["spec"]["ports"][0]["port"], move["spec"]["claimName"], name_of(move)

def misspelt(service: kinds.Service) -> object:
    return service["spec"]["clusterIp"]

def of_another_kind(move: kinds.VolumeMove) -> object:
    return move["spec"]["podCIDRs"]

def wrong_value() -> kinds.ServicePort:
    return {"port": "53"}
"""


def test_the_stub_is_what_its_generator_writes():
    generator = runpy.run_path(str(ROOT / "scripts/kinds_stub.py"))
    assert generator["STUB"].read_text() == generator["text"](), "run `python scripts/kinds_stub.py`"


def test_a_type_is_a_plain_dict_at_run_time():
    assert kinds.Service is dict
    assert not hasattr(kinds, "__path__")


@pytest.mark.slow
def test_a_type_checker_finds_wrong_keys_and_values(tmp_path):
    (tmp_path / "program.py").write_text(PROGRAM)
    command = [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", "program.py"]
    report = subprocess.run(command, cwd=tmp_path, env={"MYPYPATH": str(ROOT / "core")}, capture_output=True, text=True).stdout
    assert [int(line.split(":")[1]) for line in report.splitlines() if ": error:" in line] == [8, 11, 14], report
