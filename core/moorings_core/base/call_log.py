"""An optional log of the calls to a cloud's API, as one line of JSON for each attempt.

It can be published: it has no parameter, response body or error message, since those name accounts and resources.
"""

import json
import os
import re
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import NamedTuple, TypeVar

T = TypeVar("T")
VARIABLE = "MOORINGS_CLOUD_CALL_LOG"
"""Names the file, so that child processes write to it too"""
MAX_BYTES = 64 << 20
OK = 200
NO_RESPONSE = 0
CODE = re.compile(r"([A-Za-z]\w{0,63}(\.[A-Z]\w{0,63})*|\d{3})?", re.ASCII)
"""The form of the vendors' error codes. Anything else, such as a proxy's text, may contain a name"""


class Response(NamedTuple):
    """The HTTP status, which is OK for any success, and the vendor's error code."""

    status: int = OK
    code: str = ""


@dataclass(frozen=True, slots=True)
class Call:
    """One attempt. start: seconds since 1970."""

    start: float
    seconds: float
    operation: str
    status: int
    code: str


def enable(path: Path) -> None:
    """Append the calls of this process and its children to a file, until that has MAX_BYTES. Raises OSError."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    os.environ[VARIABLE] = str(path.absolute())


def logged(operation: str, attempt: Callable[[], T], response_of: Callable[[T | Exception], Response]) -> T:
    """Return the result of a call, or raise its error. Thread-safe."""
    path = os.environ.get(VARIABLE)
    if not path:
        return attempt()
    start = time.time()
    try:
        result = attempt()
    except Exception as error:
        _append(path, start, operation, response_of(error))
        raise
    _append(path, start, operation, response_of(result))
    return result


def parse(text: str) -> list[Call]:
    """Return the calls of a log, without lines that a crash or a full disk has cut off."""
    calls = []
    for line in text.splitlines():
        with suppress(ValueError, TypeError):
            calls.append(Call(**json.loads(line)))
    return calls


def _append(path: str, start: float, operation: str, response: Response) -> None:
    """The call has had its effect, so a full disk must not fail it."""
    code = response.code if CODE.fullmatch(response.code) else "unreadable"
    call = Call(round(start, 3), round(time.time() - start, 3), operation, response.status, code)
    with suppress(OSError), open(path, "a") as file:
        if file.tell() < MAX_BYTES:
            file.write(f"{json.dumps(asdict(call))}\n")
