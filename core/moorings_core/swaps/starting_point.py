"""The cluster file that a new swap will start from, if the swaps ahead of it succeed. Pure."""

from collections.abc import Iterable
from contextlib import suppress

from moorings_core.config.errors import ConfigError
from moorings_core.ports.objects import Object, is_deleting

from .backend_swap import Phase, Spec, phase_of, section_of, status_of, target_of
from .choice import Choice, config_of


def unfinished(swaps: Iterable[Object]) -> list[Object]:
    """Return the swaps that have not ended, in the order in which they run."""
    queue = [swap for swap in swaps if not phase_of(swap).is_final]
    return sorted(queue, key=lambda swap: status_of(swap).get("position", float("inf")))


def equal_swap(swaps: Iterable[Object], spec: Spec) -> Object | None:
    """Return the last unfinished swap of a section if it asks for the same, so that a repeated command attaches to it."""
    queue = [swap for swap in unfinished(swaps) if section_of(swap["spec"]) == section_of(spec)]
    if not queue or spec.get("dryRun") or is_deleting(queue[-1]):
        return None
    return queue[-1] if _request(queue[-1]["spec"]) == _request(spec) else None


def has_queue(swaps: Iterable[Object], spec: Spec) -> bool:
    """Whether a new swap would have to wait. Storage has a queue of its own."""
    is_storage = spec["port"] == "storage"
    return any((swap["spec"]["port"] == "storage") == is_storage for swap in unfinished(swaps))


def starting_file(stored_text: str, swaps: Iterable[Object], spec: Spec) -> str:
    """Return the stored file as the unfinished swaps will leave it. The one that a command attaches to counts as not begun."""
    queue = unfinished(swaps)
    own = equal_swap(queue, spec)
    text = stored_text
    for swap in queue:
        if not swap["spec"].get("dryRun"):
            with suppress(ConfigError):  # the controller will refuse it
                text = _file_after(text, swap, succeeds=swap is not own and not _is_undone(swap))
    return text


def _file_after(text: str, swap: Object, *, succeeds: bool) -> str:
    """Raises ConfigError."""
    section = section_of(swap["spec"])
    status = status_of(swap)
    shown, passwords = section.split_passwords(section.read(text))
    source = Choice.from_json(status["source"]) if "source" in status else shown
    choice = target_of(swap["spec"], source) if succeeds else source
    changed = section.write(text, section.with_passwords(choice, passwords))
    config_of(changed)
    return changed


def _is_undone(swap: Object) -> bool:
    phase = phase_of(swap)
    return phase is Phase.ROLLING_BACK or (is_deleting(swap) and phase is not Phase.RETIRING)


def _request(spec: Spec) -> Object:
    return {name: value for name, value in spec.items() if name != "plan"}
