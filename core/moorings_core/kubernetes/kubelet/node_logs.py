"""The /logs/ endpoint: lists and serves the node's log files.

Clients need the right to nodes/log, or nodes/proxy by way of the API server. Links that lead out of the directory are not followed: a pod
that can write there would read the node's files by them.

Source: the kubelet's ServeLogs, Go's net/http FileServer (listings, redirection of directories, ranges).
"""

import asyncio
import os
import posixpath
import re
import stat
from collections.abc import AsyncIterator
from io import FileIO
from pathlib import Path
from urllib.parse import quote

from moorings_core.base.http.message import Request, Response

ROOT = Path("/var/log")
PREFIX = "/logs"
CHUNK = 64 * 1024
SNIFFED = 512
RANGE = re.compile(r"bytes=(\d*)-(\d*)")
PLAIN = "text/plain; charset=utf-8"
BINARY = "application/octet-stream"
HTML = "text/html; charset=utf-8"


async def answer(request: Request, root: Path = ROOT) -> Response:
    """Answer a GET or HEAD of /logs/ and below."""
    if request.method not in ("GET", "HEAD"):
        return Response(405, b"Method Not Allowed", {"Content-Type": PLAIN, "Allow": "GET, HEAD"})
    return await asyncio.to_thread(_answer, request, root)


def _answer(request: Request, root: Path) -> Response:
    wanted = posixpath.normpath(request.path.removeprefix(PREFIX) or "/").lstrip("/")
    if "\0" in wanted:
        return _gone()
    base, path = os.path.realpath(root), os.path.realpath(root / wanted)
    if not Path(path).is_relative_to(base):
        return _gone()
    try:
        if os.path.isdir(path):
            if not request.path.endswith("/"):
                return Response(301, headers={"Location": f"{quote(posixpath.basename(request.path))}/"})
            return Response(200, _listing(path), {"Content-Type": HTML})
        if not stat.S_ISREG(os.stat(path).st_mode):
            return _gone()
        return _file(request, FileIO(path))
    except PermissionError:
        return Response(403, b"403 Forbidden\n", {"Content-Type": PLAIN})
    except (FileNotFoundError, NotADirectoryError):
        return _gone()


def _listing(path: str) -> bytes:
    from html import escape  # half a megabyte, which few agents ever need

    with os.scandir(path) as entries:
        names = sorted(f"{entry.name}/" if entry.is_dir(follow_symlinks=False) else entry.name for entry in entries)
    return "".join(["<!doctype html>\n<pre>\n", *(f'<a href="{quote(n)}">{escape(n)}</a>\n' for n in names), "</pre>\n"]).encode()


def _file(request: Request, file: FileIO) -> Response:
    """Return what a file has now, or the range of it that is asked for."""
    size = os.fstat(file.fileno()).st_size
    headers = {"Content-Type": BINARY if b"\0" in os.pread(file.fileno(), SNIFFED, 0) else PLAIN, "Accept-Ranges": "bytes"}
    status, first, end = 200, 0, size
    if asked := RANGE.fullmatch(request.headers.get("range", "")):
        first, end = _range(asked[1], asked[2], size)
        if first >= end:
            file.close()
            return Response(416, headers={"Content-Range": f"bytes */{size}"})
        status, headers["Content-Range"] = 206, f"bytes {first}-{end - 1}/{size}"
    if request.method == "HEAD":
        file.close()
        return Response(status, headers=headers | {"content-length": str(end - first)})
    return Response(status, headers=headers, stream=_piece(file, first, end))


def _range(first: str, last: str, size: int) -> tuple[int, int]:
    """Return (first, end) of a range; without its first it is that many bytes at the end. Source: RFC 9110 section 14.1.2."""
    if not first:
        return (max(size - int(last), 0), size) if last else (0, 0)
    return int(first), min(int(last) + 1, size) if last else size


async def _piece(file: FileIO, first: int, end: int) -> AsyncIterator[bytes]:
    with file:
        while first < end and (data := await asyncio.to_thread(os.pread, file.fileno(), min(CHUNK, end - first), first)):
            first += len(data)
            yield data


def _gone() -> Response:
    return Response(404, b"404 page not found\n", {"Content-Type": PLAIN})
