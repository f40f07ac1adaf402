"""Asks the check file which replica leads."""

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import poll
from moorings_core.ports.errors import MooringsError
from moorings_labs.faults import quorums, targets

from .check_file import workload_name
from .histories.calls import brief
from .repeating import Repeater
from .stage import Stage
from .verdicts import BadSearch, StepRefused

ELECTION_SECONDS = 10
PAUSE = 0.5
POLL_SECONDS = 0.02


def ask(stage: Stage, workload: str, seconds: float = ELECTION_SECONDS) -> str:
    """Return the leader as `--replica` takes it, and wait for an election that is under way. Raises StepRefused, BadSearch."""
    declaration = stage.checks.leaders.get(workload_name(workload))
    if declaration is None:
        raise BadSearch(f'replica="leader" needs a function with @leader("{workload}") in the check file')
    answers: list[object] = []

    def require_answer() -> None:
        answer = stage.caller.call(declaration)
        if answer is None or answer is False or answer == "":
            raise LookupError(f"it returned {answer!r}")
        answers.append(answer)

    repeater = Repeater(declaration.function.__name__, require_answer, PAUSE, until_passed=True)
    poll(lambda: repeater.has_passed or stage.is_over.is_set(), Deadline(seconds), POLL_SECONDS)
    repeater.stop(wait=False)
    failure = repeater.last_failure
    if repeater.has_passed and isinstance(answers[-1], str | int):
        return str(answers[-1])
    if repeater.has_passed:
        raise BadSearch(f"{repeater.name} has to return a pod's name, address or number as a str or int, not {brief(answers[-1])}")
    if failure and failure.is_mistake:
        raise BadSearch(f"{repeater.name} has a mistake: {failure.problem}")
    raise StepRefused(f"{repeater.name} has named no leader: {failure.problem if failure else 'it has not returned'}")


def require(stage: Stage, seconds: float) -> None:
    """Raise BadSearch unless each function names a pod in a lab that is well. All steps that need it would be skipped."""
    for workload in stage.checks.leaders:
        try:
            quorums.position(targets.select(stage.lab, workload, "default"), ask(stage, workload, seconds))
        except MooringsError as error:
            raise BadSearch(f'@leader("{workload}"): {error}') from None
