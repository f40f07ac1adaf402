"""A search's report as text, JSON and JUnit XML. Pure.

Source of the XML: the elements that pytest's --junitxml writes, which CI services read.
"""

from collections import Counter
from itertools import combinations
from xml.etree import ElementTree

from moorings_core.base.terminal.output import printable

from .histories.calls import Outcome
from .results import Finding, Report
from .steps import Step

EXIT_FINDING = 1
EXIT_OVERLOADED = 3


def exit_code(report: Report) -> int:
    """Return 0 only if the lab was seen to be well after every round."""
    if report.finding or report.error:
        return EXIT_FINDING
    return EXIT_OVERLOADED if report.doubts or report.open_checks else 0


def text(report: Report) -> str:
    """Return what was tried, and then the verdict."""
    lines = [*_coverage(report), *(f"dismissed, since its replay passed: {each}" for each in report.dismissals)]
    lines += [f"undecided, since its replay failed under overload too: {each}" for each in report.doubts]
    lines += [f"undecided: {each}" for each in report.open_checks]
    if report.error:
        lines.append(f"ended early: {_first_line(report.error)}")
    if report.findings:
        lines += [line for finding in report.findings for line in _finding(finding)]
    elif report.open_checks:
        lines.append("no verdict: a checker could not decide")
    elif report.doubts:
        lines.append("no verdict: the machine is overloaded. Stop other work on it, or choose a smaller lab")
    elif not report.error:
        is_untested = report.requests and not report.reaching_faults
        lines.append("nothing failed, but no fault reached the application" if is_untested else "nothing failed")
    return _printable_lines("\n".join(lines))


def _printable_lines(lines: str) -> str:
    return "\n".join(map(printable, lines.splitlines()))


def _coverage(report: Report) -> list[str]:
    kinds = Counter[str]()
    for (variety, _), count in report.tried.items():
        kinds[variety] += count
    pairs = sum(pair in report.overlaps for pair in combinations(report.varieties, 2))
    possible = len(report.varieties) * (len(report.varieties) - 1) // 2
    lines = [
        f"seed {report.seed}, {report.seconds / 60:.1f} minutes; runs: {report.runs}, rounds: {report.rounds}, steps: {report.steps}",
        f"tried {len(kinds)} of {len(report.varieties)} kinds, and {pairs} of their {possible} pairs at the same time (-o json lists them)",
    ]
    if kinds:
        lines.append("  tried: " + ", ".join(f"{kind} ({count})" for kind, count in sorted(kinds.items())))
    if report.misses:
        misses = ", ".join(f"{kind} {target} ({count})" for (kind, target), count in sorted(report.misses.items()))
        lines.append(f"  hit no application's packet: {misses}")
    if untried := [variety for variety in report.varieties if variety not in kinds]:
        lines.append("  not tried: " + ", ".join(untried))
    for variety, why in report.refusals.items():
        lines.append(f"  {variety} was refused or has failed ({report.skipped[variety]}): {_first_line(why)}")
    for reason in dict.fromkeys(report.unavailable.values()):
        names = ", ".join(name for name, why in report.unavailable.items() if why == reason)
        lines.append(f"  not available: {names}: {_first_line(reason)}")
    lines.append(f"faults: {report.faults}, of which {report.reaching_faults} reached the application")
    if report.requests:
        lines.append("requests: " + ", ".join(f"{count:,} {outcome}" for outcome, count in _requests(report).items()))
    return lines


def _requests(report: Report) -> dict[str, int]:
    return {outcome.value: report.requests[outcome] for outcome in Outcome}


def _finding(finding: Finding) -> list[str]:
    lengths = finding.lengths
    shrinking = f" steps; shrinking: {', '.join(map(str, lengths))}" if lengths[0] > 1 else " step"
    lines = [f'run {finding.run}: "{finding.violation.promise}" failed after {lengths[0]}{shrinking}']
    number = 0
    for index, steps in enumerate(finding.rounds):
        if index:
            lines.append("     and once the lab has recovered:")
        for step in steps:
            number += 1
            lines.append(f"  {number}. {step}")
    lines.append(finding.violation.detail)
    frequency = f"failed {finding.recurrences} of {finding.repeats} times" if finding.repeats else "not repeated"
    timeline = f", with its timeline {finding.timeline}" if finding.timeline else ""
    return [*lines, f"{frequency}; saved as {finding.test}{timeline}"]


def _first_line(reason: str) -> str:
    return reason.partition("\n")[0][:200]


def document(report: Report) -> dict[str, object]:
    """Return the report for JSON."""
    return {
        "seed": report.seed,
        "seconds": round(report.seconds, 1),
        "runs": report.runs,
        "rounds": report.rounds,
        "steps": report.steps,
        "finding": _finding_document(report.finding) if report.finding else None,
        "others": list(map(_finding_document, report.others)),
        "requests": _requests(report),
        "faults": {"injected": report.faults, "reached": report.reaching_faults},
        "error": report.error,
        "undecided": [*report.doubts, *report.open_checks],
        "dismissed": report.dismissals,
        "kinds": report.varieties,
        "unavailable": report.unavailable,
        "refusals": report.refusals,
        "skipped": dict(report.skipped),
        "tried": _counts(report.tried),
        "misses": _counts(report.misses),
        "overlaps": [{"kinds": list(pair), "count": count} for pair, count in sorted(report.overlaps.items())],
    }


def _counts(steps: Counter[tuple[str, str]]) -> list[dict[str, object]]:
    return [{"kind": kind, "target": target, "count": count} for (kind, target), count in sorted(steps.items())]


def _finding_document(finding: Finding) -> dict[str, object]:
    return {
        "promise": finding.violation.promise,
        "detail": finding.violation.detail,
        "run": finding.run,
        "seconds": round(finding.seconds, 1),
        "lengths": finding.lengths,
        "rounds": [list(map(_step_document, steps)) for steps in finding.rounds],
        "repeats": finding.repeats,
        "recurrences": finding.recurrences,
        "test": str(finding.test),
        "timeline": finding.timeline,
    }


def _step_document(step: Step) -> dict[str, object]:
    return {"kind": step.kind, "target": step.target, "options": dict(step.options), "at": step.at, "duration": step.duration}


def junit(report: Report) -> str:
    """Return one test case, which fails with a finding, and is an error without a verdict."""
    is_error = not report.finding and exit_code(report) != 0
    counts = {"tests": "1", "failures": str(int(bool(report.finding))), "errors": str(int(is_error)), "skipped": "0"}
    root = ElementTree.Element("testsuites")
    suite = ElementTree.SubElement(root, "testsuite", counts, name="moorings explore", time=f"{report.seconds:.1f}")
    case = ElementTree.SubElement(suite, "testcase", classname="moorings.explore", name="search", time=f"{report.seconds:.1f}")
    if report.finding:
        failure = ElementTree.SubElement(case, "failure", message=printable(_first_line(str(report.finding.violation))))
        failure.text = text(report)
    elif is_error:
        reason = report.error or next(iter(report.open_checks), "the machine is overloaded")
        error = ElementTree.SubElement(case, "error", message=printable(_first_line(reason)))
        error.text = _printable_lines(report.error)
    ElementTree.SubElement(case, "system-out").text = text(report)
    return ElementTree.tostring(root, encoding="unicode", xml_declaration=True) + "\n"
