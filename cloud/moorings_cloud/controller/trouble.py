"""Shows in `moorings cluster status`, and in events on the server's Lease, that the cloud can't be used."""

from typing import Literal, get_args

from moorings_core.base import problems

Topic = Literal["resources", "machines"]


def report(cloud: str, topic: Topic, error: Exception | None) -> None:
    """Set why a topic can't be read; None says that it can."""
    text = "" if error is None else f"{cloud} can't be used: {str(error) or type(error).__name__}"
    problems.report("cloud", text, (cloud, topic))


def clear(cloud: str) -> None:
    """Remove all problems of a cloud whose controllers stop."""
    for topic in get_args(Topic):
        report(cloud, topic, None)
