"""A check file tells `moorings explore` about an application, with decorated functions that each take the lab as their argument.

All but steps may be asynchronous. With `inside`, a function runs in the network of that pod or device, as in a block of `lab.inside`.
The decorators raise `TypeError` for an unsuitable function, and `ValueError` for a time outside 0 to 3,600 seconds.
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
from moorings_labs import name_grammar

from .histories import calls
from .histories.calls import History
from .verdicts import BadSearch

Function = TypeVar("Function", bound=Callable[..., Any])
MAX_BYTES = 1 << 20
MAX_FUNCTIONS = 100
MAX_SECONDS = 3600
MAX_CLIENTS = 64
MODULE = "moorings_explore_checks"
DECLARATION = "_explore_declaration"


class Role(StrEnum):
    """What a function of the check file is for."""

    ALWAYS = "always"
    EVENTUALLY = "eventually"
    WORKLOAD = "workload"
    STEP = "step"
    SETUP = "setup"
    LEADER = "leader"


@dataclass(frozen=True, slots=True)
class Declaration:
    """A function of the check file. seconds: the pause between its calls, or for `eventually` its time limit."""

    role: Role
    function: Callable[..., Any]
    seconds: float = 0
    is_harmless: bool = False
    depends_on_timing: bool = False
    inside: str = ""
    clients: int = 1
    takes_client: bool = False
    """whether it has a second parameter, for the number of its client"""
    group: str = ""
    """the workload whose leader it names, as steps write it"""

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
    histories: tuple[History, ...] = ()

    def of(self, role: Role) -> list[Declaration]:
        """Return those of one role, in the order of the file."""
        return [each for each in self.declarations if each.role is role]

    @property
    def steps(self) -> dict[str, Declaration]:
        """The user's steps by their kind."""
        return {each.kind: each for each in self.of(Role.STEP)}

    @property
    def leaders(self) -> dict[str, Declaration]:
        """The functions that name a leader, by its workload."""
        return {each.group: each for each in self.of(Role.LEADER)}


_declared: list[Declaration] = []
"""Since the start of the last `load`. A file's variables lack the functions that a factory has made"""


@overload
def workload(function: Function, /) -> Function: ...
@overload
def workload(*, every: float = 0.2, clients: int = 1, inside: str = "") -> Callable[[Function], Function]: ...
def workload(function: Function | None = None, /, *, every: float = 0.2, clients: int = 1, inside: str = "") -> Any:
    """Declare a client's request, which is repeated in its own thread.

    The request fails if it raises or returns False. That is a finding if no fault explains it, or if it continues after healing.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        every: The pause between the calls of each client, in seconds.
        clients: How many clients call it at the same time, up to 64. A second parameter of the function gets their number, from 0.
        inside: The pod or device to run in.
    """
    if not isinstance(clients, int) or not 1 <= clients <= MAX_CLIENTS:
        raise ValueError(f"@workload takes 1 to {MAX_CLIENTS} clients, not {clients!r}")
    return _declare(function, Role.WORKLOAD, every, clients=clients, inside=inside)


@overload
def always(function: Function, /) -> Function: ...
@overload
def always(*, every: float = 0.5, timing: bool = False, inside: str = "") -> Callable[[Function], Function]: ...
def always(function: Function | None = None, /, *, every: float = 0.5, timing: bool = False, inside: str = "") -> Any:
    """Declare a check that must hold at all times, which is repeated in its own thread.

    An `AssertionError` or False is a finding. Other exceptions mean that it could not check, which is allowed until the lab recovers.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        every: The pause between calls, in seconds.
        timing: Whether the check can fail because the machine is slow. Its failure under overload then has to recur without.
        inside: The pod or device to run in.
    """
    return _declare(function, Role.ALWAYS, every, depends_on_timing=timing, inside=inside)


@overload
def eventually(function: Function, /) -> Function: ...
@overload
def eventually(*, within: float = 10, timing: bool = False, inside: str = "") -> Callable[[Function], Function]: ...
def eventually(function: Function | None = None, /, *, within: float = 10, timing: bool = False, inside: str = "") -> Any:
    """Declare a check that passes at most `within` seconds after the lab has healed and recovered. The workloads pause meanwhile.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        within: The time that the check gets to pass, in seconds.
        timing: Whether the check can fail because the machine is slow. Its failure under overload then has to recur without.
        inside: The pod or device to run in.
    """
    return _declare(function, Role.EVENTUALLY, within, depends_on_timing=timing, inside=inside)


@overload
def setup(function: Function, /) -> Function: ...
@overload
def setup(*, inside: str = "") -> Callable[[Function], Function]: ...
def setup(function: Function | None = None, /, *, inside: str = "") -> Any:
    """Declare what a run needs before its workloads and checks begin, such as a table. It is called until it passes once.

    Args:
        function: The decorated function. Without it, the call returns a decorator.
        inside: The pod or device to run in.
    """
    return _declare(function, Role.SETUP, 0, inside=inside)


def leader(of: str, *, inside: str = "") -> Callable[[Function], Function]:
    """Declare a function that returns the name, host name or address of the pod that leads now. Steps then have `replica="leader"`.

    Args:
        of: The workload, such as "sts/db" or "shop/sts/db".
        inside: The pod or device to run in.
    """
    reference = name_grammar.parse(of) if isinstance(of, str) else None
    if reference is None or reference.kind not in ("deploy", "sts", "ds"):
        raise TypeError(f'@leader takes a workload, as in @leader("sts/db"); it got {of!r}')
    decorator: Callable[[Function], Function] = _declare(None, Role.LEADER, 0, group=workload_name(of), inside=inside)
    return decorator


def workload_name(text: str) -> str:
    """Return the spelling that drawn steps have."""
    return str(name_grammar.parse(text) or text).removeprefix("default/")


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


def _declare(function: Function | None, role: Role, seconds: float, **traits: Any) -> Any:
    if not isinstance(seconds, int | float) or not 0 <= seconds <= MAX_SECONDS:
        raise ValueError(f"@{role} takes a number of seconds from 0 to {MAX_SECONDS}, not {seconds!r}")

    def decorate(decorated: Function) -> Function:
        _require_suitable(decorated, role)
        _declared.append(Declaration(role, decorated, seconds, takes_client=not _takes(decorated, "lab"), **traits))
        setattr(decorated, DECLARATION, _declared[-1])
        return decorated

    return decorate if function is None else decorate(function)


def _require_suitable(function: object, role: Role) -> None:
    """The body of a generator would never run, and so never fail."""
    if not inspect.isfunction(function):
        raise TypeError(f"@{role} decorates a function, and takes only keyword arguments; it got {function!r}")
    name = function.__name__
    if hasattr(function, DECLARATION):
        raise TypeError(f"{name} has two decorators of explore: write two functions")
    if hasattr(function.__globals__.get(name), DECLARATION):
        raise TypeError(f"{name} is defined twice, so the first would never run: rename one")
    if role is Role.STEP and (inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)):
        raise TypeError(f"{name} is asynchronous, which a step can't be: write a plain function that calls asyncio.run")
    if role is not Role.STEP and (inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)):
        raise TypeError(f"{name} has a `yield`, which only a step may have")
    if not _takes(function, "lab") and not (role is Role.WORKLOAD and _takes(function, "lab", "client")):
        raise TypeError(f"{name} has to take one argument, the lab: def {name}(lab)")


def _takes(function: Callable[..., Any], *arguments: str) -> bool:
    try:
        inspect.signature(function).bind(*arguments)
    except TypeError:
        return False
    return True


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
    histories: list[History] = []
    calls.created = histories
    try:
        module = _execute(source, path.absolute())
    finally:
        calls.created = None
    for name, value in vars(module).items():
        if isinstance(value, History):
            value.name = name
            if value not in histories:
                raise BadSearch(f"{path}: {name} would keep the calls of earlier labs: create it in this file, not in a module beside it")
    named = {getattr(each, DECLARATION): each for each in vars(module).values() if inspect.isfunction(each) and hasattr(each, DECLARATION)}
    unnamed = [each for each in _declared if each not in named and each.function.__module__ == MODULE]
    declarations = [*(replace(each, function=function) for each, function in named.items()), *unnamed]
    if not 0 < len(declarations) <= MAX_FUNCTIONS:
        decorators = "@workload, @always, @eventually or @step of moorings_labs.explore"
        raise BadSearch(f"{path}: expected 1 to {MAX_FUNCTIONS} functions with {decorators}, found {len(declarations)}")
    return CheckFile(tuple(declarations), tuple(histories))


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
