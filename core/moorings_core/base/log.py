"""Structured logs: a fixed event, facts as fields, one line each on stderr ("time level component event key=value ...")."""

import logging
import sys
import time
from collections.abc import Callable
from typing import TextIO

REPEAT_SECONDS = 60.0


class Logger:
    """A named logger; the event is a constant string, everything that varies is a field."""

    def __init__(self, name: str) -> None:
        self._logger = logging.getLogger(name)

    def debug(self, event: str, **fields: object) -> None:
        """Log what only a developer of this part wants."""
        self._log(logging.DEBUG, event, fields)

    def info(self, event: str, **fields: object) -> None:
        """Log what an operator wants to know afterwards."""
        self._log(logging.INFO, event, fields)

    def warning(self, event: str, **fields: object) -> None:
        """Log what went wrong and is being handled."""
        self._log(logging.WARNING, event, fields)

    def error(self, event: str, **fields: object) -> None:
        """Log what needs an operator."""
        self._log(logging.ERROR, event, fields)

    def exception(self, event: str, **fields: object) -> None:
        """Log an unexpected exception with its trace."""
        self._log(logging.ERROR, event, fields, exc_info=True)

    def _log(self, level: int, event: str, fields: dict[str, object], exc_info: bool = False) -> None:
        if self._logger.isEnabledFor(level):
            self._logger.log(level, "%s", event + "".join(f" {k}={_quote(v)}" for k, v in fields.items()), exc_info=exc_info)


class RepeatFilter:
    """Logs repeated events of a loop: at once when they are new, then once a minute."""

    def __init__(self, log: Callable[..., None]) -> None:
        """log: the method of a Logger."""
        self._log = log
        self._last: tuple[str, dict[str, object]] | None = None
        self._again = 0.0

    def __call__(self, event: str, **fields: object) -> None:
        """Log an event, unless it was logged less than a minute ago."""
        now = time.monotonic()
        if (event, fields) != self._last or now >= self._again:
            self._last, self._again = (event, fields), now + REPEAT_SECONDS
            self._log(event, **fields)


def get_logger(name: str) -> Logger:
    """Return the logger of a module; pass `__name__`."""
    return Logger(name)


def setup_logging(level: str = "INFO", stream: TextIO | None = None) -> None:
    """Send all logs to stream (default stderr), one line each."""
    handler = logging.StreamHandler(stream or sys.stderr)
    handler.setFormatter(logging.Formatter("%(asctime)s %(levelname)s %(name)s %(message)s"))
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(level)


def _quote(value: object) -> str:
    text = str(value)
    return repr(text) if not text or any(c in text for c in ' "\n=') else text
