"""The passwords of a swap's two choices. They stay in the cluster's Secret, under keys of that swap, until it has ended. Pure."""

import hashlib
from collections.abc import Mapping
from typing import Literal

Side = Literal["source", "target"]


def prefix(swap: str) -> str:
    """Return how the keys of a swap begin. A swap's name may be as long as a whole key."""
    return f"swap-{hashlib.sha256(swap.encode()).hexdigest()[:16]}."


def keyed(swap: str, side: Side, passwords: Mapping[str, str]) -> dict[str, str]:
    """Return passwords under a swap's keys."""
    return {f"{prefix(swap)}{side}.{name}": password for name, password in passwords.items()}


def of_side(swap: str, side: Side, secret: Mapping[str, str]) -> dict[str, str]:
    """Return the passwords of one choice by their usual names."""
    start = f"{prefix(swap)}{side}."
    return {key.removeprefix(start): password for key, password in secret.items() if key.startswith(start)}
