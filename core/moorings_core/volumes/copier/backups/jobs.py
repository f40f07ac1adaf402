"""The jobs of the copier. Each returns fields of status.mover, and can be repeated after an interruption."""

from collections.abc import Callable

from moorings_core.ports.objects import Object

from .job import JobFailed, Repository, Workplace
from .restoring import restore
from .session import Report, Session
from .storing import back_up
from .upkeep import delete_and_list, seal


def run(order: Object, report: Report) -> Object:
    """Do the job of an order. Raises CopyInterrupted, OSError."""
    jobs: dict[str, Callable[..., Object]] = {"backup": back_up, "seal": seal, "restore": restore, "request": delete_and_list}
    try:
        session = Session(Repository(**order["repository"]), Workplace(**order["place"]), report)
        return jobs[order["job"]](session, **order["options"]) | {"done": True}
    except JobFailed as error:
        return {"failed": True, "reason": error.reason, "error": str(error)}
