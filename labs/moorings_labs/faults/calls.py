"""`Cluster.fault`: injects and heals a fault for a test, and reports errors as the command would."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from subprocess import CompletedProcess

from moorings_core.compatibility.moved_modules import names_moved_to
from moorings_core.kernel.namespaces import call_in, own
from moorings_core.ports.errors import MooringsError
from moorings_labs import layout
from moorings_labs.lab import find_lab

from . import healing, injection, kinds, listing, records, target_names
from .handle import Fault
from .keywords import flag
from .planning import build_request
from .processes import FaultError

Failure = Callable[[CompletedProcess[str]], Exception]
Program = Callable[..., CompletedProcess[str]]


def start(
    lab: str, kind: str, target: str, options: Mapping[str, object], moorings: Program, *, in_process: bool, failure: Failure
) -> Fault:
    """Return a fault that is in effect. Raises `failure`.

    Network faults run in this process, in a thread of their own, because the caller's may have a running event loop.
    The others start nodes and tracers, which must not be children of a test, so the command runs them.
    """
    given = {"owner": os.getpid()} | {name.replace("-", "_"): value for name, value in options.items() if value is not False}
    words = [target, *(flag(name) if value is True else f"{flag(name)}={value}" for name, value in given.items())]
    if in_process and kind in kinds.KINDS and kinds.KINDS[kind].is_network and "component" not in options:
        with _failing_as(failure, lab, [kind, *words]):
            request = build_request(kind, _without_lab(lab, target), given)
            fault_id = call_in(own(), lambda: injection.inject(find_lab(lab), request).id)
        return Fault(lab, fault_id, partial(_end, lab, fault_id, None, failure))
    fault_id = moorings("fault", kind, *words).stdout.strip()
    return Fault(lab, "" if options.get("dry_run") else fault_id, partial(_end, lab, fault_id, moorings, failure))


def _without_lab(lab: str, text: str) -> str:
    prefix, target = target_names.split_lab(text)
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
        code = error.exit_code if isinstance(error, MooringsError) else 1
        raise failure(CompletedProcess(["moorings", "fault", *words, "--name", lab], code, "", f"moorings: {error}\n")) from None


__getattr__ = names_moved_to("moorings_labs._released.fault_options")
