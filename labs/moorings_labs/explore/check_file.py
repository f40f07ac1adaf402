"""A check file tells `moorings explore` about an application, with decorated functions that each take the lab as their argument.

The decorators raise `TypeError` for an unsuitable function, such as a coroutine, and `ValueError` for a time outside 0 to 3,600 seconds.
"""

from __future__ import annotations

import inspect
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from enum import StrEnum
from pathlib import Path
from types import ModuleType
from typing import Any, TypeVar, overload

from moorings_core.base import text_files
from moorings_labs.cluster import Cluster

from .verdicts import BadSearch

Function = TypeVar("Function", bound=Callable[..., Any])
MAX_BYTES = 1 << 20
MAX_FUNCTIONS = 100
MAX_SECONDS = 3600
MODULE = "moorings_explore_checks"
DECLARATION = "_explore_declaration"


class Role(StrEnum):
    """What a function of the check file is for."""

    ALWAYS = "always"
    EVENTUALLY = "eventually"
    WORKLOAD = "workload"
    STEP = "step"


@dataclass(frozen=True, slots=True)
class Declaration:
    """A function of the check file. seconds: the pause between its calls, or for `eventually` its time limit."""

    role: Role
    function: Callable[[Cluster], Any]
    seconds: float = 0
    is_harmless: bool = False

    @property
    def promise(self) -> str:
        """Its name as a sentence."""
        return self.function.__name__.strip("_").replace("_", " ")

    @property
    def kind(self) -> str:
        """Its name as the kind of a step."""
        return self.promise.replace(" ", "-")


@dataclass(frozen=True, slots=True)
class CheckFile:
    """The decorated functions of one execution of a file."""

    declarations: tuple[Declaration, ...] = ()

    def of(self, role: Role) -> list[Declaration]:
        """Return those of one role, in the order of the file."""
        return [each for each in self.declarations if each.role is role]

    @property
    def steps(self) -> dict[str, Declaration]:
        """The user's steps by their kind."""
        return {each.kind: each for each in self.of(Role.STEP)}


_declared: list[Declaration] = []
"""Since the start of the last `load`. A file's variables lack the functions that a factory has made"""


@overload
def workload(function: Function, /) -> Function: ...
@overload
def workload(*, every: float = 0.2) -> Callable[[Function], Function]: ...
def workload(function: Function | None = None, /, *, every: float = 0.2) -> Any:
    """Declare a client's request, which is repeated in its own thread.

    The request fails if it raises or returns False. That is a finding if no fault explains it, or if it continues after healing.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        every: The pause between calls, in seconds.
    """
    return _declare(function, Role.WORKLOAD, every)


@overload
def always(function: Function, /) -> Function: ...
@overload
def always(*, every: float = 0.5) -> Callable[[Function], Function]: ...
def always(function: Function | None = None, /, *, every: float = 0.5) -> Any:
    """Declare a check that must hold at all times, which is repeated in its own thread.

    An `AssertionError` or False is a finding. Other exceptions mean that it could not check, which is allowed until the lab recovers.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        every: The pause between calls, in seconds.
    """
    return _declare(function, Role.ALWAYS, every)


@overload
def eventually(function: Function, /) -> Function: ...
@overload
def eventually(*, within: float = 10) -> Callable[[Function], Function]: ...
def eventually(function: Function | None = None, /, *, within: float = 10) -> Any:
    """Declare a check that passes at most `within` seconds after the lab has healed and recovered. The workloads pause meanwhile.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        within: The time that the check gets to pass, in seconds.
    """
    return _declare(function, Role.EVENTUALLY, within)


@overload
def step(function: Function, /) -> Function: ...
@overload
def step(*, harmless: bool = False) -> Callable[[Function], Function]: ...
def step(function: Function | None = None, /, *, harmless: bool = False) -> Any:
    """Declare a custom step, which the search picks at random like its built-in ones.

    If the function is a generator, it pauses at its `yield` for a random time, and the code after that heals the step.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        harmless: Whether requests must keep succeeding despite the step.
    """
    return _declare(function, Role.STEP, 0, is_harmless=harmless)


def _declare(function: Function | None, role: Role, seconds: float, *, is_harmless: bool = False) -> Any:
    if not isinstance(seconds, int | float) or not 0 <= seconds <= MAX_SECONDS:
        raise ValueError(f"@{role} takes a number of seconds from 0 to {MAX_SECONDS}, not {seconds!r}")

    def decorate(decorated: Function) -> Function:
        _require_plain(decorated, role)
        _declared.append(Declaration(role, decorated, seconds, is_harmless))
        setattr(decorated, DECLARATION, _declared[-1])
        return decorated

    return decorate if function is None else decorate(function)


def _require_plain(function: object, role: Role) -> None:
    """The body of a coroutine or generator would never run, and so never fail."""
    if not inspect.isfunction(function):
        raise TypeError(f"@{role} decorates a function, and takes only keyword arguments; it got {function!r}")
    name = function.__name__
    if hasattr(function, DECLARATION):
        raise TypeError(f"{name} has two decorators of explore: write two functions")
    if hasattr(function.__globals__.get(name), DECLARATION):
        raise TypeError(f"{name} is defined twice, so the first would never run: rename one")
    if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError(f"{name} is asynchronous: write a plain function that calls asyncio.run")
    if inspect.isgeneratorfunction(function) and role is not Role.STEP:
        raise TypeError(f"{name} has a `yield`, which only a step may have")
    try:
        inspect.signature(function).bind("lab")
    except TypeError:
        raise TypeError(f"{name} has to take one argument, the lab: def {name}(lab)") from None


def load(path: Path | None) -> CheckFile:
    """Execute a file again, so that its variables are reset. Raises BadSearch, UnreadableText."""
    if path is None:
        return CheckFile()
    try:
        if not path.is_file() or path.stat().st_size > MAX_BYTES:
            raise BadSearch(f"{path}: a check file is an existing Python file of at most 1 MiB")
        source = text_files.read_text(path)
    except OSError as error:
        raise BadSearch(f"{path}: {error.strerror}") from None
    _declared.clear()
    module = _execute(source, path.absolute())
    named = {getattr(each, DECLARATION): each for each in vars(module).values() if inspect.isfunction(each) and hasattr(each, DECLARATION)}
    unnamed = [each for each in _declared if each not in named and each.function.__module__ == MODULE]
    declarations = [*(replace(each, function=function) for each, function in named.items()), *unnamed]
    if not 0 < len(declarations) <= MAX_FUNCTIONS:
        decorators = "@workload, @always, @eventually or @step of moorings_labs.explore"
        raise BadSearch(f"{path}: expected 1 to {MAX_FUNCTIONS} functions with {decorators}, found {len(declarations)}")
    return CheckFile(tuple(declarations))


def _execute(source: str, path: Path) -> ModuleType:
    module = ModuleType(MODULE)
    module.__file__ = str(path)
    sys.modules[MODULE] = module  # dataclasses look their module up
    try:
        with _importing_from(path.parent):
            exec(compile(source, path, "exec", dont_inherit=True), vars(module))
    except SyntaxError as error:
        raise BadSearch(f"{error.filename}:{error.lineno}: {error.msg}") from None
    except (Exception, SystemExit) as error:
        lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == str(path)]
        raise BadSearch(f"{path}:{lines[-1] if lines else 1}: {type(error).__name__}: {error}") from None
    return module


@contextmanager
def _importing_from(directory: Path) -> Iterator[None]:
    sys.path.insert(0, str(directory))
    try:
        yield
    finally:
        sys.path.remove(str(directory))
