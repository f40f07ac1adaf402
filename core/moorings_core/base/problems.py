"""The current problems of this process's components.

Like the log, there is one list per process, and any code or thread may write to it. An agent shows it on its Node and a server on its
Lease; both record Events, and `moorings cluster status` prints it. A backend that runs alone has only its log, so log the problem too.

    problems.report("gateway", "HAProxy rejected the configuration: ...")
    problems.clear("gateway")  # when it works again, and in a `finally` when the component stops
"""

from collections.abc import Hashable

MAX_MESSAGE = 500
"""Characters that are kept of a component's message"""
MAX_COMPONENTS = 32
"""Components that are shown"""

_messages: dict[tuple[str, Hashable], str] = {}


def report(component: str, message: str, topic: Hashable = "") -> None:
    """Set a component's problem; an empty message clears it. Cheap enough to call at every sync.

    topic: separates independent problems of one component. Take it from a fixed set, not from users' objects.
    """
    if message:
        _messages[component, topic] = " ".join(message[:MAX_MESSAGE].split())
    else:
        clear(component, topic)


def clear(component: str, topic: Hashable = "") -> None:
    """Remove a problem, if it was reported."""
    _messages.pop((component, topic), None)


def current() -> dict[str, str]:
    """Return one line for each component with problems, sorted by component."""
    by_component: dict[str, set[str]] = {}
    for (component, _), message in _messages.copy().items():
        by_component.setdefault(component, set()).add(message)
    return {name: "; ".join(sorted(by_component[name]))[:MAX_MESSAGE] for name in sorted(by_component)[:MAX_COMPONENTS]}
