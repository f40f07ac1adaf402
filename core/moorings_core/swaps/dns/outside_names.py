"""Asks the target of a swap for the outside names that a node's pods use, and reports those that only the source resolves."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from moorings_core.ports.dns import Question, Responder
from moorings_core.ports.losses import Loss, LossKind, Waiver, enumeration
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import Report

from .probe import NS, header_of, query_for

ROOT = Question("", NS)
"""Stands for all names: a server that refuses it resolves at most its own zones"""
MAX_NAMES = 64
SECONDS = 3.0
NOERROR = 0
NXDOMAIN = 3
UNKNOWN = "unknownNames"
FAILING = "failingNames"
FAILING_ADVICE = "the new servers refuse them or do not answer, so check their addresses"


class Resolution(Enum):
    """What a server says about a name."""

    RESOLVED = "resolved"
    UNKNOWN = "unknown"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class Comparison:
    """kept: what the target resolves. lost: what it says instead about the names that only the source resolves."""

    kept: Sequence[Question]
    lost: Mapping[Question, Resolution]

    def to_detail(self) -> dict[str, list[str]]:
        """Return a node's report."""
        return {
            UNKNOWN: sorted({question.name for question, result in self.lost.items() if result is Resolution.UNKNOWN}),
            FAILING: sorted({question.name for question, result in self.lost.items() if result is Resolution.FAILED}),
        }


async def compare(source: Responder, target: Responder, questions: Sequence[Question], *, with_root: bool) -> Comparison:
    """Ask both. with_root: the upstream servers change, so the target has to show that it forwards at all."""
    after = await resolutions(target, questions[:MAX_NAMES])
    kept = [question for question, result in after.items() if result is Resolution.RESOLVED]
    suspects = [question for question in after if question not in kept]
    if with_root and not kept and (await resolutions(target, [ROOT]))[ROOT] is Resolution.FAILED:
        suspects.append(ROOT)
    before = await resolutions(source, suspects)
    served = [question for question, result in before.items() if _is_served(question, result)]
    again = await resolutions(target, served)  # a single datagram may be lost
    return Comparison(kept, {question: result for question, result in again.items() if not _is_served(question, result)})


async def resolutions(server: Responder, questions: Sequence[Question]) -> dict[Question, Resolution]:
    """Ask all questions at once."""
    results = await asyncio.gather(*(_resolution(server, question) for question in questions))
    return dict(zip(questions, results, strict=True))


def name_losses(reports: Iterable[Report]) -> list[Loss]:
    """Return the losses in the nodes' reports. The names are not their objects, because the sample differs from check to check."""
    details = [report.detail for report in reports]
    unknown = _names_in(details, UNKNOWN)
    failing = _names_in(details, FAILING)
    losses = []
    if unknown:
        losses.append(Loss(LossKind.DNS, f"the names {enumeration(unknown)}", advice="the new servers do not know them"))
    if failing:
        subject = "all names outside the cluster" if ROOT.name in failing else f"the names {enumeration(failing)}"
        losses.append(Loss(LossKind.DNS, subject, advice=FAILING_ADVICE, waiver=Waiver.ALLOW_DNS_LOSS))
    return losses


async def _resolution(server: Responder, question: Question) -> Resolution:
    try:
        query = query_for(*question)
        async with asyncio.timeout(SECONDS):
            header = header_of(query, await server(query))
    except (OSError, ValueError, SwapFailed):
        return Resolution.FAILED
    if header.rcode not in (NOERROR, NXDOMAIN):
        return Resolution.FAILED
    return Resolution.RESOLVED if header.rcode == NOERROR and (header.answers or header.is_truncated) else Resolution.UNKNOWN


def _is_served(question: Question, result: Resolution) -> bool:
    return result is Resolution.RESOLVED or (question == ROOT and result is Resolution.UNKNOWN)


def _names_in(details: Iterable[Mapping[str, object]], field: str) -> list[str]:
    lists = (detail.get(field) for detail in details)
    return sorted({str(name) for names in lists if isinstance(names, list) for name in names[: MAX_NAMES + 1]})
