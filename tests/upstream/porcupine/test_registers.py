"""Our checker and Porcupine give the same verdict on drawn histories."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from moorings_labs.explore.histories.calls import UNSET, Outcome
from tests.support import drawn_histories

pytestmark = [pytest.mark.full_setup, pytest.mark.long, pytest.mark.timeout(900)]
HISTORIES = 1000
NEVER = 2**62


def line_of(history):
    calls = []
    for call in history.calls:
        is_unknown = call.outcome is Outcome.UNKNOWN
        values = {name: value for name in ("operation", "value", "expected", "result") if (value := getattr(call, name)) is not UNSET}
        if call.outcome is not Outcome.FAILED:
            calls.append({**values, "started": int(call.started), "ended": NEVER if is_unknown else int(call.ended), "unknown": is_unknown})
    return json.dumps(calls)


@pytest.mark.parametrize("shape", [{}, {"with_cas": True}, {"values": 4}, {"values": 4, "with_cas": True}], ids=str)
def test_the_verdicts_agree(shape):
    histories = [drawn_histories.register(seed, 80, clients=2 + seed % 5, wrong_reads=seed % 7, **shape) for seed in range(HISTORIES)]
    lines = "\n".join(map(line_of, histories))
    go = shutil.which("go")
    theirs = subprocess.run([go, "run", "."], cwd=Path(__file__).parent, input=lines, stdout=subprocess.PIPE, text=True, check=True).stdout
    ours = ["Ok" if drawn_histories.passes(history) else "Illegal" for history in histories]
    assert ours == theirs.split()
    assert 0.1 < ours.count("Ok") / HISTORIES < 0.9
