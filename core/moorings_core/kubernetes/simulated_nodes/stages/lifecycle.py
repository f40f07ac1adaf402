"""The lifecycle of one kind by its stages: of those that select an object, one is drawn by weight."""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import accumulate

from moorings_core.client.events import EventRecorder
from moorings_core.kubernetes.simulated_nodes.addresses import NodeAddresses
from moorings_core.kubernetes.simulated_nodes.clock import chance, draw
from moorings_core.kubernetes.simulated_nodes.driver import OtherWrite, Step
from moorings_core.kubernetes.simulated_nodes.kinds import Kinds
from moorings_core.ports.client import Write
from moorings_core.ports.objects import Object, Resource, name_of

from . import steps
from .queries import Answers, Queries
from .stage import Stage
from .templates import Subject


class StagedLifecycle:
    """A `driver.Lifecycle`. stages: all of one kind. addresses: returns those of a node, by its name."""

    def __init__(self, stages: Sequence[Stage], kinds: Kinds, addresses: Callable[[str], NodeAddresses], events: EventRecorder) -> None:
        self._stages, self._addresses, self._events = stages, addresses, events
        self.first, self._kinds = stages[0], kinds
        is_simulated = self.first.kind in steps.ON_NODES  # of other kinds all objects are seen, not only those that a stage is for
        self._queries = Queries((query for stage in stages for query in stage.queries()), strict=is_simulated)

    def __call__(self, obj: Object, now: float) -> Step | None:
        """Return an object's next step. Each version of it draws again, and always draws the same."""
        metadata, answers = obj["metadata"], self._queries.answers(obj)
        selecting = [stage for stage in self._stages if stage.selects(metadata, answers)]
        if not selecting:
            return None
        version = (metadata["uid"], metadata["resourceVersion"])
        stage = selecting[0] if len(selecting) == 1 else choose(selecting, answers, chance(*version, "stage"))
        return Step(stage.name, draw(stage.delay(answers, now), *version), partial(self._play, stage))

    def resource(self) -> Resource:
        """Return the resource of its kind. Raises StageError while the API does not serve that."""
        return self._kinds.resource(self.first.kind, f"{self.first.path}.resourceRef")

    def _check_subresources(self, stage: Stage) -> None:
        for action in stage.actions:
            if isinstance(action, steps.Patching):
                self._kinds.resource(stage.kind, stage.path, action.subresource)

    def _play(self, stage: Stage, obj: Object, now: float) -> Sequence[Write | OtherWrite]:
        self._check_subresources(stage)
        kind, resource = stage.kind, self.resource()
        node = obj["spec"]["nodeName"] if kind == "Pod" else name_of(obj)
        addresses = self._addresses(node) if kind in steps.ON_NODES else NodeAddresses(())
        typed = obj | {"apiVersion": resource.api_version, "kind": resource.kind}  # items of a list have neither
        writes = steps.writes(stage.actions, Subject(typed, addresses, now), resource, self._kinds)
        for action in stage.actions:
            if isinstance(action, steps.Event):
                self._events.event(obj, *action)
        return writes


def choose(stages: Sequence[Stage], answers: Answers, luck: float) -> Stage:
    """Return the stage that a number from 0 to below 1 draws. Where none has a weight over 0, those with 0 are as likely, else all."""
    given = [stage.weight(answers) for stage in stages]
    candidates = ([max(weight or 0, 0) for weight in given], [int(weight == 0) for weight in given], [1] * len(stages))
    weights = next(each for each in candidates if any(each))
    return next(stage for stage, total in zip(stages, accumulate(weights), strict=True) if total > luck * sum(weights))
