"""Makes and removes the labs of a search, and keeps one for the next replay if a reset gives it the same start."""

from collections.abc import Sequence
from dataclasses import dataclass

from moorings_labs import name_grammar, temporary
from moorings_labs.cluster import Cluster, CommandFailed

from . import resetting
from .results import Settings
from .steps import Round
from .verdicts import Unwell

FAILURES = "lab-failures"
LASTING_KINDS = ("move", "backup")


@dataclass(slots=True)
class _Lab:
    cluster: Cluster
    watchdog: temporary.Watchdog
    start: resetting.Start | None = None


class LabSupply:
    """Has at most one lab at a time."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._lab: _Lab | None = None
        self._may_reset = True
        self.is_reset = False
        """whether the present lab has been used before"""

    def take(self, *, is_new: bool) -> Cluster:
        """Return a lab in its first state. Raises Unwell, MooringsError."""
        lab = self._lab
        self.is_reset = False
        if lab and lab.start and not is_new:
            self.is_reset = self._may_reset = resetting.reset(lab.cluster, lab.start)
            if self.is_reset:
                return lab.cluster
        self.remove()
        lab = self._lab = self._make()
        lab.start = resetting.start_of(lab.cluster) if self._may_reset else None
        return lab.cluster

    def can_reset(self, rounds: Sequence[Round]) -> bool:
        """Whether some steps have left nothing but their effect on the application."""
        steps = [step for steps in rounds for step in steps]
        spares_cluster = all(name_grammar.parse(step.target) and step.kind not in LASTING_KINDS for step in steps)
        return bool(self._lab and self._lab.start and steps and spares_cluster)

    def remove(self) -> list[str]:
        """Take the lab down, if there is one, and return what it has left on the machine. Raises CommandFailed."""
        lab, self._lab = self._lab, None
        if lab is None:
            return []
        try:
            leftovers = temporary.remove(lab.cluster.name)
        except BaseException:
            lab.watchdog.act()
            raise
        lab.watchdog.dismiss()
        return leftovers

    def _make(self) -> _Lab:
        name = temporary.new_name()
        if self._settings.make_lab:
            return _Lab(Cluster(name), self._settings.make_lab(name))
        with temporary.file_of(self._settings.cluster) as file:
            try:
                return _Lab(Cluster(name), temporary.make(name, file, f"--failures={self._settings.results / FAILURES}"))
            except CommandFailed as failure:
                progress, _, cause = failure.done.stderr.rpartition("moorings: ")
                raise Unwell(f"the lab does not start: {cause}{progress}".strip()) from None
