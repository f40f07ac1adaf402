"""What all contracts have in common: which backend is tested and with what, and what is said of a promise that was not kept."""

from __future__ import annotations

import inspect
import os
from collections.abc import Awaitable
from typing import Any, ClassVar, TypeVar

import pytest

from moorings_core.base import patience

T = TypeVar("T")
WITHIN = 30.0
"""Seconds for what a backend does at once, on a machine that has other things to do"""


class Contract:
    """The tests of one port. A subclass names the backend; pytest finds it when its own name begins with "Test".

    Each test's docstring is a promise of the port. It is shown when the test fails.
    """

    port: ClassVar[str] = ""
    backend: ClassVar[str] = ""
    """The name of its entry point, or "module:attribute" of one that is not installed yet"""

    @pytest.fixture
    def parameters(self) -> dict[str, Any]:
        """Return what the cluster file would give the backend. A subclass overrides it."""
        return {}

    @classmethod
    def promise(cls, test: object) -> tuple[str, str] | None:
        """Return the headline and the words of the promise that a test is about, None for tests that a subclass has added."""
        words = inspect.getdoc(test)
        if not words or not getattr(test, "__module__", "").startswith(__package__):
            return None
        return f"promised by the port {cls.port}, not kept by {cls.backend}", words


async def within(promise: str, work: Awaitable[T], seconds: float = WITHIN) -> T:
    """Return the result of work; what takes longer has broken the promise, and fails the test with its words."""
    try:
        async with patience.timeout(seconds) as bound:
            return await work
    except TimeoutError:
        if not bound.expired():
            raise
        pytest.fail(f"{promise}: not within {seconds:g} s")


def needs_root(why: str) -> None:
    """Skip the test without root."""
    if os.geteuid() != 0:
        pytest.skip(f"needs root: {why}")
