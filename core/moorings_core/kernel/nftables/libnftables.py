"""The binding of libnftables by ctypes: for constant rules, which are written once and are best read as nft text."""

import asyncio
import ctypes
import re
import threading
from contextlib import closing
from functools import cache

from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.errors import MooringsError

from . import modules

UNSUPPORTED = re.compile(r"Could not process rule: (No such file or directory|Operation not supported)|Chain of type \S+ is not supported")
REFUSED_LINE = re.compile(r":(?P<line>\d+):[\d-]+: Error: (?P<reason>.*)")
_global_state = threading.Lock()
"""All contexts share the parser's state and a cache of links, which freeing any context frees too: one call at a time.

Source: nftables' src/iface.c, and nft_ctx_free in src/libnftables.c.
"""


class NftablesError(MooringsError):
    """libnftables refused; the message is its own, with line and column. Nothing of the text took effect."""


async def run(text: str, *, netns: str | None = None) -> str:
    """Run nft commands as one transaction and return what they print. Does not block the event loop.

    netns is the path of another network namespace. Raises NftablesError. Source: libnftables(3), nft(8).
    """
    return await asyncio.to_thread(run_sync, text, netns=netns)


def run_sync(text: str, *, netns: str | None = None) -> str:
    """As `run`, for callers in a thread of their own."""
    with closing(Commands(netns)) as commands:
        return commands.run(text)


class Commands:
    """nft text again and again, in the network namespace at a path (None: the caller's); safe for use from several threads.

    `run` opens and closes a socket each time, and closing one waits until the kernel has freed what the last transactions have
    replaced: 10 ms and more. This one stays open. Source: nf_tables_api.c, nft_rcv_nl_event.
    """

    def __init__(self, netns: str | None = None) -> None:
        self._netns, self._context, self._lock = netns, call_in(netns, _open), threading.Lock()
        self.transactions = 0
        """How many have taken effect"""

    def run(self, text: str) -> str:
        """Run commands as one transaction and return what they print. Blocks. Raises NftablesError."""
        with self._lock:
            context = self._context
            if not context:
                raise NftablesError("the connection to nf_tables is closed")
            output = call_in(self._netns, lambda: _run(context, text))
            self.transactions += 1
            return output

    def close(self) -> None:
        """Close the socket once the commands under way in another thread are done."""
        with self._lock:
            context, self._context = self._context, 0
            if context:
                with _global_state:
                    _library().nft_ctx_free(context)


def _open() -> int:
    """Return a context: it holds the netlink socket, which belongs to the namespace that this is called in. Raises NftablesError."""
    library = _library()
    with _global_state:
        context: int | None = library.nft_ctx_new(0)
    if not context:
        raise NftablesError("libnftables gave no context")
    library.nft_ctx_buffer_output(context)
    library.nft_ctx_buffer_error(context)
    return context


def _run(context: int, text: str) -> str:
    library = _library()
    with _global_state:
        failed = library.nft_run_cmd_from_buffer(context, text.encode())
        output = library.nft_ctx_get_output_buffer(context) or b""
        error = library.nft_ctx_get_error_buffer(context) or b""
    if failed:
        message = error.decode(errors="replace").strip() or "libnftables failed without an error message"
        raise NftablesError(_explained(text, message) if UNSUPPORTED.search(message) else message)
    return str(output.decode(errors="replace"))


def _explained(text: str, message: str) -> str:
    """Return the first rule that the kernel has refused, and the module that it lacks; the message itself if it lacks none."""
    refused = REFUSED_LINE.search(_dry_run(text))
    if refused is None:
        return message
    rule = text.splitlines()[int(refused["line"]) - 1].strip()
    missing = next((probe.module for probe in modules.probes_for(rule) if UNSUPPORTED.search(_dry_run(probe.text))), "")
    return f"`{rule}`: {refused['reason']}; {modules.advice(missing)}" if missing else message


def _dry_run(text: str) -> str:
    """Return the errors of commands, which take no effect. They are read from a file: for a buffer, nft 1.0 quotes the wrong line."""
    library = _library()
    context = _open()
    with anonymous_file("rules", text.encode()) as path, _global_state:
        library.nft_ctx_set_dry_run(context, True)
        library.nft_run_cmd_from_filename(context, path.encode())
        errors = library.nft_ctx_get_error_buffer(context) or b""
        library.nft_ctx_free(context)
    return str(errors.decode(errors="replace"))


@cache
def _library() -> ctypes.CDLL:
    try:
        library = ctypes.CDLL("libnftables.so.1")
    except OSError as error:
        raise NftablesError(f"libnftables.so.1 is missing (Debian: apt-get install libnftables1): {error}") from error
    library.nft_ctx_new.restype, library.nft_ctx_new.argtypes = ctypes.c_void_p, [ctypes.c_uint32]
    library.nft_run_cmd_from_buffer.restype = ctypes.c_int
    library.nft_run_cmd_from_buffer.argtypes = [ctypes.c_void_p, ctypes.c_char_p]
    library.nft_run_cmd_from_filename.argtypes = [ctypes.c_void_p, ctypes.c_char_p]
    library.nft_ctx_set_dry_run.argtypes = [ctypes.c_void_p, ctypes.c_bool]
    library.nft_ctx_free.restype = None
    for name in ("nft_ctx_buffer_output", "nft_ctx_buffer_error", "nft_ctx_free"):
        getattr(library, name).argtypes = [ctypes.c_void_p]
    for name in ("nft_ctx_get_output_buffer", "nft_ctx_get_error_buffer"):
        function = getattr(library, name)
        function.restype, function.argtypes = ctypes.c_char_p, [ctypes.c_void_p]
    return library
