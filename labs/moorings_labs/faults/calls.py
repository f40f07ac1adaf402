"""`Cluster.fault`: injects and heals a fault for a test, and reports errors as the command would."""

import json
import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from functools import partial
from subprocess import CompletedProcess

from moorings_core.kernel.namespaces import call_in, own
from moorings_core.ports.errors import MooringsError
from moorings_labs import layout
from moorings_labs.lab import find_lab
from moorings_labs.outcomes import refused, run

from . import cloud, healing, injection, kinds, listing, records, target_names
from .handle import Fault
from .keywords import flag
from .planning import build_request
from .processes import FaultError

WORKER = [sys.executable, "-P", "-m", f"{__package__}.worker"]
WORKER_SECONDS = 120
Failure = Callable[[CompletedProcess[str]], Exception]
Program = Callable[..., CompletedProcess[str]]


def start(lab: str, kind: str, target: str, options: Mapping[str, object], moorings: Program, *, failure: Failure) -> Fault:
    """Return a fault that is in effect. Raises `failure`.

    Network faults run in a thread of their own, because the caller's may have a running event loop. `worker` runs the others.
    A dry run only prints, so it is left to the command.
    """
    given = {"owner": os.getpid()} | {name.replace("-", "_"): value for name, value in options.items() if value is not False}
    given.pop("name", None)  # the flag --name is accepted, but this lab's name overrides it
    words = [target, *(flag(name) if value is True else f"{flag(name)}={value}" for name, value in given.items())]
    if options.get("dry_run"):
        moorings("fault", kind, *words)
        return Fault(lab, "", lambda: "")
    with _failing_as(failure, lab, [kind, *words]):
        request = build_request(kind, _without_lab(lab, kind, target), given)
        if kinds.KINDS[kind].is_network and not request.options.component:
            fault_id = call_in(own(), lambda: injection.inject(find_lab(lab), request).id)
            return Fault(lab, fault_id, partial(_end, lab, fault_id, None, failure))
    done = run([*WORKER, lab, json.dumps(asdict(request))], check=False, timeout=WORKER_SECONDS)
    if done.returncode:
        raise failure(CompletedProcess(_command(lab, [kind, *words]), done.returncode, "", done.stderr))
    fault_id = done.stdout.strip()
    return Fault(lab, fault_id, partial(_end, lab, fault_id, moorings, failure))


def _command(lab: str, words: Sequence[str]) -> list[str]:
    return ["moorings", "fault", *words, "--name", lab]


def _without_lab(lab: str, kind: str, text: str) -> str:
    prefix, target = target_names.split_lab(text, is_of_cloud=kind in cloud.KINDS)
    if prefix not in (None, lab):
        raise FaultError(f"two labs are named, {prefix!r} and {lab!r}: leave one out")
    return target


def _end(name: str, fault_id: str, moorings: Program | None, failure: Failure) -> str:
    if layout.load(name) is None:  # the test has taken the lab down
        return ""
    with _failing_as(failure, name, ["heal", f"--id={fault_id}"]):
        lab = find_lab(name)
        if moorings is None:
            call_in(own(), lambda: healing.heal_by_id(lab, fault_id, (), injection.HEAL_SECONDS))
    if moorings:
        moorings("fault", "heal", f"--id={fault_id}")
    record = records.find(lab, fault_id)
    return listing.doubt(record) if record else ""


@contextmanager
def _failing_as(failure: Failure, lab: str, words: Sequence[str]) -> Iterator[None]:
    try:
        yield
    except (MooringsError, OSError) as error:
        raise failure(refused(_command(lab, words), error)) from None
