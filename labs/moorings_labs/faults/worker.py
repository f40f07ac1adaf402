"""Injects one fault and prints its ID: `python -m moorings_labs.faults.worker LAB REQUEST`, with the request as JSON.

Some faults start nodes and tracers, which must not be children of a test's process.
"""

import json
import sys

from moorings_core.cli import run_as_command
from moorings_labs.lab import find_lab

from . import injection
from .planning import Request
from .records import Options


def _inject() -> None:
    lab, text = sys.argv[1:]
    fields = json.loads(text)
    options = Options(**fields.pop("options"))
    print(injection.inject(find_lab(lab), Request(options=options, **fields)).id)


if __name__ == "__main__":
    run_as_command(_inject)
