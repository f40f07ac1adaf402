"""Proxy responses: rewrites links and redirects of proxied pages, so that a browser stays below the proxy subresource.

Source: upstream apimachinery/pkg/util/proxy/transport.go: URLs with a path from the root get the prefix of the proxied resource.
"""

from __future__ import annotations

import asyncio
import html
import posixpath
import re
import zlib
from collections.abc import AsyncIterator, Callable, Collection, Iterator, Mapping
from urllib.parse import quote, unquote_to_bytes, urlsplit, urlunsplit

from moorings_core.base.http.message import Request, Response
from moorings_core.base.limits import MAX_PROXIED_PAGE_BYTES

LINKS = {
    "a": "href", "applet": "codebase", "area": "href", "audio": "src", "base": "href", "blockquote": "cite", "body": "background",
    "button": "formaction", "command": "icon", "del": "cite", "embed": "src", "form": "action", "frame": "longdesc src",
    "head": "profile", "html": "manifest", "iframe": "longdesc src", "img": "longdesc src usemap", "input": "src usemap formaction",
    "ins": "cite", "link": "href", "object": "classid codebase data usemap", "q": "cite", "script": "src", "source": "src",
    "video": "poster src",
}  # fmt: skip
TAG = re.compile(r"<([a-zA-Z][a-zA-Z0-9]*)(\s[^<>]*)>")
ATTRIBUTE = re.compile(r"""(\s)([a-zA-Z-]+)(\s*=\s*)("[^"]*"|'[^']*'|[^\s"'>]+)""")


PATH_MARKS = "$&+,/:;=@"
"""What Go's net/url leaves as it is in a path, besides letters, digits and -._~"""
PIECE = 16 * 1024
"""Bytes of a page that are rewritten at once: 5 ms if they are links only; a longer tag stays as it is"""
GZIP_FORMAT = 16 + zlib.MAX_WBITS
GZIP_LEVEL = 1
Rewrite = Callable[[str], str]


def path_bytes(path: str) -> bytes:
    """Return the path of a request target decoded, byte for byte."""
    return unquote_to_bytes(path.encode("latin-1"))


def encoded_path(path: bytes) -> str:
    """Return a path as Go's net/url writes it, which upstream's proxies do."""
    return quote(path, safe=PATH_MARKS)


def backend_path(target: str) -> str:
    """Return the path of the request to the backend: what follows the proxy subresource, cleaned and encoded as upstream does it.

    Source: apiserver pkg/endpoints/handlers/get.go, getRequestOptions; apimachinery pkg/util/net/http.go, JoinPreservingTrailingSlash.
    """
    path = path_bytes(target.partition("?")[0])
    parts = [part for part in path.split(b"/") if part]
    rest = b"/".join(parts[5 if parts[2:3] == [b"nodes"] else 7 :])
    cleaned = posixpath.normpath(b"/" + rest)
    return encoded_path(cleaned + b"/" if path.endswith(b"/") and cleaned != b"/" else cleaned)


def prefix_of(path: str) -> str:
    """Return a request's path up to the end of the subresource: /api/v1/nodes/NAME/proxy, /api/v1/namespaces/NAMESPACE/pods/NAME/proxy."""
    parts = path.split("/")
    return "/".join(parts[: 6 if parts[3:4] == ["nodes"] else 8])


def rewrite_url(url: str, prefix: str, hosts: Collection[str]) -> str:
    """Return a URL rewritten to be below the prefix; hosts: names of the backend and of this server, as requests have them."""
    try:
        parts = urlsplit(url)
    except ValueError:
        return url
    if (parts.netloc and parts.netloc not in hosts) or not parts.path.startswith("/"):
        return url
    path = parts.path
    if not path.startswith(prefix):
        path = posixpath.join(prefix, path.lstrip("/")) if path.strip("/") else f"{prefix}/"
    return urlunsplit(("", "", path, parts.query, parts.fragment))


def is_page(headers: Mapping[str, str]) -> bool:
    """Whether a response is a page whose links are rewritten."""
    kind = headers.get("content-type", "").split(";")[0].strip().lower()
    return kind == "text/html" and headers.get("content-encoding", "identity").lower() in ("identity", "gzip")


def rewrite_links(text: str, prefix: str, hosts: Collection[str]) -> str:
    """Return a part of a page, in latin-1, with its links rewritten."""

    def tag(found: re.Match[str]) -> str:
        names = LINKS.get(found[1].lower(), "").split()

        def attribute(part: re.Match[str]) -> str:
            value = part[4].strip("\"'")
            if part[2].lower() not in names:
                return part[0]
            changed = rewrite_url(html.unescape(value), prefix, hosts)
            return part[0] if changed == html.unescape(value) else f'{part[1]}{part[2]}{part[3]}"{_escaped(changed)}"'

        return f"<{found[1]}{ATTRIBUTE.sub(attribute, found[2])}>" if names else found[0]

    return TAG.sub(tag, text)


class PageRewriter:
    """Rewrites a page that comes in parts. A tag that is split between parts is buffered until its end, up to the size of a piece."""

    def __init__(self, rewrite: Rewrite) -> None:
        self._rewrite, self._rest = rewrite, ""

    def feed(self, data: bytes) -> bytes:
        """Return what is complete of the page so far. latin-1 has a byte a character: all but links stays unchanged."""
        text = self._rest + data.decode("latin-1")
        opened = text.rfind("<")
        cut = opened if opened > text.rfind(">") and len(text) - opened < PIECE else len(text)
        self._rest = text[cut:]
        return self._rewrite(text[:cut]).encode("latin-1")

    def end(self) -> bytes:
        """Return what is left."""
        return self._rest.encode("latin-1")


def _escaped(url: str) -> str:
    return html.escape(url).encode("ascii", "xmlcharrefreplace").decode()


def redirect_to_directory(request: Request, rest: str) -> Response | None:
    """Return the redirect for a request without a trailing "/", since relative links would break; None if there is no need."""
    path, mark, query = request.target.partition("?")
    upgrading = "upgrade" in request.headers.get("connection", "").lower()
    if rest or path.endswith("/") or request.method not in ("GET", "HEAD") or upgrading:
        return None
    return Response(301, headers={"location": f"{path}/{mark}{query}"})


async def rewrite_response(response: Response, request: Request, backend: str) -> Response:
    """Return the response of a backend ("host:port") with its links and redirects rewritten."""
    prefix, hosts = prefix_of(request.target.partition("?")[0]), (backend, request.headers.get("host", ""))
    if location := response.headers.get("location"):
        response.headers["location"] = rewrite_url(location, prefix, hosts)
    elif response.stream is not None and is_page(response.headers):
        packed = response.headers.get("content-encoding", "").lower() == "gzip"
        page = PageRewriter(lambda text: rewrite_links(text, prefix, hosts))
        response.stream = (_packed if packed else _plain)(response.stream, page)
    return response


async def _plain(stream: AsyncIterator[bytes], page: PageRewriter) -> AsyncIterator[bytes]:
    """Yield a page as it comes."""
    async for part in stream:
        for at in range(0, len(part), PIECE):
            yield page.feed(part[at : at + PIECE])
            await asyncio.sleep(0)
    yield page.end()


async def _packed(stream: AsyncIterator[bytes], page: PageRewriter) -> AsyncIterator[bytes]:
    """Yield a compressed page once it is whole; one that is too long, or invalid gzip, unchanged.

    Only compressed bytes are kept: some kilobytes can expand to gigabytes.
    """
    given, made, kept, size = list[bytes](), list[bytes](), 0, 0
    pack = zlib.compressobj(GZIP_LEVEL, wbits=GZIP_FORMAT)
    unpack = GzipReader()
    async for part in stream:
        given.append(part)
        kept += len(part)
        try:
            for piece in unpack.feed(part):
                size += len(piece)
                if size > MAX_PROXIED_PAGE_BYTES:
                    break
                made.append(pack.compress(page.feed(piece)))
                await asyncio.sleep(0)
        except zlib.error:
            size = MAX_PROXIED_PAGE_BYTES + 1
        if max(size, kept) > MAX_PROXIED_PAGE_BYTES:
            break
    else:
        yield b"".join([*made, pack.compress(page.end()), pack.flush()]) if unpack.complete else b"".join(given)
        return
    for part in given:
        yield part
    async for part in stream:
        yield part


class GzipReader:
    """Decompresses gzip, of several members too, a piece at a time. Source: RFC 1952 section 2.2."""

    def __init__(self) -> None:
        self._member = zlib.decompressobj(GZIP_FORMAT)

    @property
    def complete(self) -> bool:
        """Whether the data ends where a member does."""
        return self._member.eof

    def feed(self, data: bytes) -> Iterator[bytes]:
        """Yield decompressed bytes in pieces. Raises zlib.error."""
        more = True
        while more:
            if self._member.eof:
                self._member = zlib.decompressobj(GZIP_FORMAT)
            piece = self._member.decompress(data, PIECE)
            data = self._member.unused_data if self._member.eof else self._member.unconsumed_tail
            more = bool(data) or (len(piece) == PIECE and not self._member.eof)  # output can wait where no input is left
            if piece:
                yield piece
