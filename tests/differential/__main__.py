"""`make differential`: every case to both servers; prints where ours answers otherwise than upstream's.

`python -m tests.differential [WORDS]` looks at the cases whose names hold the words. Exit code 1: something differs that known.txt
does not list, or something is listed that does not differ any more. Of the cases of mutated.py and updates.py it counts how many differ
for each kind beside those that known.txt lists, and holds that against mutated.txt. Those of populated.py,
random_changes.py and published.py are made while upstream's server runs.
"""

from __future__ import annotations

import functools
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from . import peers
from .access import access
from .admission import admission
from .cases import Case, cases
from .compare import differences
from .costs import costs
from .custom import custom
from .delete_collection import delete_collection
from .devices import devices
from .discovery import discovery
from .ended_containers import ended_containers
from .gangs import PREFIX as GANGS
from .gangs import gangs
from .invalid_objects import invalid_objects
from .kind_changes import kind_changes
from .list_and_watch import list_and_watch
from .many_fields import many_fields
from .mixed import mixed
from .mutated import mutated
from .pod_subresources import pod_subresources
from .pods import pods
from .policies import policies
from .populated import PREFIX as POPULATED
from .populated import populated
from .published import PREFIX as PUBLISHED
from .published import published
from .random_changes import PREFIX as DRAWN
from .random_changes import random_changes
from .request_options import request_options
from .resize import resize
from .reviews import reviews
from .server_side_apply import server_side_apply
from .services import RANGES, services
from .subresources import subresources
from .updates import updates
from .volume_claim_templates import volume_claim_templates
from .warnings import warnings
from .webhooks import webhooks
from .wire import wire

MUTATED, UPDATES, MIXED = "mutated:", "mutated updates:", "mixed:"
COUNTED = (MUTATED, UPDATES)
ALONE = {
    "access:": access,
    "asked:": request_options,
    MUTATED: mutated,
    UPDATES: updates,
    "custom:": custom,
    "definitions:": custom,
    "costs:": costs,
    "devices:": devices,
    "wrong:": invalid_objects,
    MIXED: mixed,
    GANGS: gangs,
    "pods:": pods,
    "resize:": resize,
    "ephemeral:": resize,
    "ended:": ended_containers,
    "claims:": volume_claim_templates,
    "together:": delete_collection,
    "subresources:": subresources,
    "warned:": warnings,
    "wire:": wire,
}
"""Cases that need nothing of others, by how their names begin"""
ASKING = {POPULATED: populated, DRAWN: random_changes, PUBLISHED: published}
"""Cases that ask upstream's server while they are made"""
KNOWN, COUNTS = (Path(__file__).with_name(name) for name in ("known.txt", "mutated.txt"))


def main() -> None:
    """Run the cases and print differences; new ones end with exit code 1, and so do listed ones that are gone."""
    words = " ".join(sys.argv[1:])
    known = {line for line in KNOWN.read_text().splitlines() if line and not line.startswith("#")}
    alone = next((made for start, made in ALONE.items() if words.startswith(start)), None)
    asking = next((made for start, made in ASKING.items() if words.startswith(start)), None)
    if asking:
        found, ran = run(functools.partial(asking, words=words), words, peers.RANGE)
    else:
        wanted = [] if words.startswith("services:") else list(alone() if alone else _everything())
        found, ran = run(lambda _: wanted, words, peers.RANGE) if wanted else (set[str](), 0)
        if alone is None:
            more_found, more_ran = run(lambda _: services(), words, RANGES)
            found, ran = found | more_found, ran + more_ran
    accepted = {line for line in known if line.startswith(COUNTED)}
    drifted = drift(found - accepted, words) if words in COUNTED else []
    gone = sorted(_listed(known, words) - found)
    if words in COUNTED:
        found = accepted & found
    new = [*drifted, *sorted(found - known)]
    for sign, lines in (("+", new), ("-", gone)):
        for line in lines:
            print(sign, line)
    print(
        f"{ran} cases, {len({line.split(' [')[0] for line in found})} differ; {len(new)} new differences, {len(gone)} listed ones are gone"
    )
    sys.exit(1 if new or gone or not ran else 0)


def _listed(known: set[str], words: str) -> set[str]:
    """Return the listed differences that a run with these words has to find: one about some cases only is not asked for more."""
    apart = (*COUNTED, *ASKING, MIXED, GANGS)
    if words in apart:
        return {line for line in known if line.startswith(words)}
    return set() if words else {line for line in known if not line.startswith(apart)}


def run(wanted: Callable[[peers.Peer], Iterable[Case]], words: str, ranges: str) -> tuple[set[str], int]:
    """Send cases to two fresh servers whose Services have these ranges; return the differences and how many cases there were."""
    found: set[str] = set()
    ran = 0
    with tempfile.TemporaryDirectory() as directory:
        theirs, ours = peers.upstream(Path(directory) / "upstream", ranges, gangs=words.startswith(GANGS)), None
        try:
            ours = peers.moorings(Path(directory) / "moorings", ranges, gangs=words.startswith(GANGS))
            for name, requests in wanted(theirs):
                answers = zip(requests, theirs.ask_all(requests), ours.ask_all(requests), strict=True)
                if words not in name:
                    continue
                ran += 1
                for number, (request, *pair) in enumerate(answers):
                    found |= {f"{name} [{number}] {line}" for line in differences(request, *pair)}
                    if name.startswith(PUBLISHED) and len({answer.code for answer in pair}) > 1:
                        break  # what comes after follows from it
        finally:
            for peer in (theirs, ours):
                if peer is not None:
                    peer.close()
    return found, ran


def drift(found: set[str], start: str) -> list[str]:
    """Return a line for each kind of which more or fewer answers differ than mutated.txt says, of the cases that begin so."""
    cases = {line.partition(" [")[0] for line in found if line.startswith(start)}
    have = Counter(case.removeprefix(f"{start} ").partition(": ")[0] for case in cases)
    lines = (line.rpartition(" ") for line in COUNTS.read_text().splitlines() if line and not line.startswith("#"))
    said = {name.removeprefix(f"{start} "): int(number) for name, _, number in lines if name.startswith(f"{start} ")}
    kinds = sorted(kind for kind in {*have, *said} if have[kind] != said.get(kind, 0))
    print(f"{sum(have.values())} answers differ")
    return [f"{start} {kind}: {have[kind]} answers differ, {COUNTS.name} says {said.get(kind, 0)}" for kind in kinds]


def _everything() -> Iterator[Case]:
    for part in (
        access,
        cases,
        kind_changes,
        server_side_apply,
        list_and_watch,
        pod_subresources,
        reviews,
        discovery,
        volume_claim_templates,
        many_fields,
        custom,
        costs,
        devices,
        admission,
        webhooks,
        policies,
        resize,
        ended_containers,
        invalid_objects,
        delete_collection,
        warnings,
        pods,
        request_options,
        wire,
    ):
        yield from part()


if __name__ == "__main__":
    main()
