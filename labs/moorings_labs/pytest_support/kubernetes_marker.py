"""The marker `lab_kubernetes` and the option `--lab-kubernetes`: they repeat a test for several versions of Kubernetes."""

from collections.abc import Iterable
from dataclasses import dataclass

import pytest

from moorings_core.config import lab_kubernetes

MARKER = "lab_kubernetes"
OPTION = "--lab-kubernetes"
FIXTURES = ("lab", "make_lab")
"""The first that a test uses gets the parameter. pytest then runs the tests of one version together, with one session's lab"""


@dataclass(frozen=True, slots=True)
class Choice:
    """version: "" for moorings' core. It is a class of its own, since a user's fixture `lab` may have other parameters."""

    version: str

    def __str__(self) -> str:
        return self.version or lab_kubernetes.OWN


def of_option(config: pytest.Config) -> list[Choice]:
    """Return the versions of the option. Raises UsageError."""
    words = [word.strip() for text in config.getoption(OPTION, None) or () for word in text.split(",")]
    if words and config.getoption("--lab-reuse"):
        raise pytest.UsageError(f"{OPTION} creates a lab for each version, so it can't be combined with --lab-reuse")
    try:
        return _choices(words)
    except ValueError as error:
        raise pytest.UsageError(f"{OPTION}: {error}") from None


def parametrize(metafunc: pytest.Metafunc) -> None:
    """Repeat a test for the versions of its closest marker, or else for those of the option."""
    marker = metafunc.definition.get_closest_marker(MARKER)
    fixture = next((name for name in FIXTURES if name in metafunc.fixturenames), "")
    try:
        choices = _of_marker(marker, fixture, metafunc.config) if marker else of_option(metafunc.config)
    except ValueError as error:
        raise pytest.fail.Exception(f"{metafunc.definition.nodeid}: marker {MARKER}: {error}", pytrace=False) from None
    if choices and fixture:
        metafunc.parametrize(fixture, choices, ids=str, indirect=True)


def chosen(request: pytest.FixtureRequest) -> Choice | None:
    """Return the version for a fixture's or a test's request, if one was chosen."""
    call = getattr(request.node, "callspec", None)
    candidates = [getattr(request, "param", None), *(call.params.get(name) for name in FIXTURES if call)]
    return next((candidate for candidate in candidates if isinstance(candidate, Choice)), None)


def _of_marker(marker: pytest.Mark, fixture: str, config: pytest.Config) -> list[Choice]:
    if not fixture:
        raise ValueError("it applies to the fixtures lab and make_lab, and the test uses neither")
    if fixture == "lab" and config.getoption("--lab-reuse"):
        raise ValueError("it creates a lab for each version, so it can't be combined with --lab-reuse")
    if marker.kwargs or not marker.args or not all(isinstance(word, str) for word in marker.args):
        raise ValueError(f'name the versions in quotes, as in {MARKER}("1.30", "1.34", "{lab_kubernetes.OWN}")')
    return _choices(marker.args)


def _choices(words: Iterable[str]) -> list[Choice]:
    return list(dict.fromkeys(Choice(lab_kubernetes.version_in(word)) for word in words))
