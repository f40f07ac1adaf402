"""The keeper's thread that switches faults with `--every` off and on."""

import time
from contextlib import suppress

from moorings_core.ports.errors import MooringsError
from moorings_labs.lab import Lab, find_lab

from . import injection, records

POLL_SECONDS = 0.05


def run(lab: Lab) -> None:
    """Switch each fault when its time has come. Never returns."""
    known: set[str] = set()
    while True:
        wake = time.time() + POLL_SECONDS
        with suppress(MooringsError, OSError):  # the keeper's main thread meets and reports the same
            for fault in records.active(lab):
                if not fault.next_switch or fault.phase != "active":
                    continue
                if fault.id not in known:  # its nodes may be new
                    lab = find_lab(lab.state.name)
                    known.add(fault.id)
                if fault.next_switch <= time.time():
                    injection.switch(lab, fault.id)
                wake = min(wake, fault.next_switch)
        time.sleep(max(wake - time.time(), 0))
