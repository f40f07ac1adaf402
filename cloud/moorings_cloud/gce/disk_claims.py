"""The record of a disk's claim as labels. Pure.

A label's value has at most 63 characters and no dots. So dots become underscores, which no record has, and a longer value continues in
the labels NAME-1, NAME-2 and so on. Source: Compute Engine, "Organize resources using labels".
"""

from collections.abc import Mapping

PREFIX = "moorings-claim-"
MAX_VALUE = 63


def with_claim(labels: Mapping[str, str], claim: Mapping[str, str]) -> dict[str, str]:
    """Return a disk's labels with another record."""
    result = {key: value for key, value in labels.items() if not key.startswith(PREFIX)}
    for name, value in claim.items():
        for number, start in enumerate(range(0, len(value), MAX_VALUE)):
            suffix = f"-{number}" if number else ""
            result[f"{PREFIX}{name}{suffix}"] = value[start : start + MAX_VALUE].replace(".", "_")
    return result


def claim_of(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the record in a disk's labels."""
    claim: dict[str, str] = {}
    for key, value in sorted(labels.items()):
        if key.startswith(PREFIX):
            name = key.removeprefix(PREFIX).partition("-")[0]
            claim[name] = claim.get(name, "") + value.replace("_", ".")
    return claim
