"""Proxy responses: links and redirects are rewritten to the proxy subresource."""

import gzip
import random
import tracemalloc

import pytest

from moorings_core.base.http.message import Request, Response
from moorings_core.kubernetes.api.tunnels import proxy_rewrite
from moorings_core.kubernetes.api.tunnels.proxy_rewrite import backend_path, prefix_of, redirect_to_directory, rewrite_response, rewrite_url

PREFIX = "/api/v1/namespaces/d/pods/web:80/proxy"
HOSTS = ("10.64.0.1:80", "api.example:6443")


def request(target, method="GET", **headers):
    return Request(method, target, {"host": HOSTS[1]} | headers, b"", {})


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("/a/b?x=1#y", f"{PREFIX}/a/b?x=1#y"),
        ("/", f"{PREFIX}/"),
        ("/a/", f"{PREFIX}/a/"),
        ("a/b", "a/b"),
        ("#top", "#top"),
        ("http://10.64.0.1:80/a", f"{PREFIX}/a"),
        ("https://api.example:6443/a", f"{PREFIX}/a"),
        ("http://elsewhere.example/a", "http://elsewhere.example/a"),
        (f"{PREFIX}/a", f"{PREFIX}/a"),
        ("http://[broken/", "http://[broken/"),
    ],
)
def test_urls(url, expected):
    assert rewrite_url(url, PREFIX, HOSTS) == expected


async def page(parts, **headers):
    """Return what becomes of a page that comes in parts."""

    async def body():
        for part in parts:
            yield part

    response = Response(200, headers={"content-type": "text/html", **headers}, stream=body())
    return await read(await rewrite_response(response, request(f"{PREFIX}/"), HOSTS[0]))


@pytest.mark.parametrize("size", [1, 7, 1 << 20])
async def test_links_of_a_page_are_rewritten_and_the_rest_is_unchanged(size):
    text = '<!DOCTYPE html><p title="/t">\xe9</p><A class=x HREF="/a?b=1&amp;c=2">/a</A><img src=\'/i.png\'><script src=/s.js>"/x"</script>'
    expected = text.replace('"/a?b=1&amp;c=2"', f'"{PREFIX}/a?b=1&amp;c=2"').replace("'/i.png'", f'"{PREFIX}/i.png"')
    expected = expected.replace("src=/s.js", f'src="{PREFIX}/s.js"')
    for packed, headers in ((False, {}), (True, {"content-encoding": "gzip"})):
        given = gzip.compress(text.encode()) if packed else text.encode()
        found = await page([given[at : at + size] for at in range(0, len(given), size)], **headers)
        assert (gzip.decompress(found) if packed else found).decode() == expected


async def test_links_are_rewritten_across_chunks_of_long_pages():
    text = b'<a href="/x">x</a>' + random.Random(1).randbytes(300_000).translate(None, b'<"') + b'<a href="/y">y</a>'
    expected = text.replace(b'"/', f'"{PREFIX}/'.encode())
    assert await page([text]) == expected
    two = gzip.compress(text[:200_000]) + gzip.compress(text[200_000:])
    assert gzip.decompress(await page([two], **{"content-encoding": "gzip"})) == expected


@pytest.mark.slow
async def test_a_page_that_decompresses_to_too_much_is_unchanged(monkeypatch):
    monkeypatch.setattr(proxy_rewrite, "MAX_PROXIED_PAGE_BYTES", 1 << 20)
    bomb = gzip.compress(b'<a href="/x">' + bytes(200 << 20), 1)
    tracemalloc.start()
    assert await page([bomb[:1000], bomb[1000:], b"rest"], **{"content-encoding": "gzip"}) == bomb + b"rest"
    assert tracemalloc.get_traced_memory()[1] < 8 << 20
    tracemalloc.stop()
    assert await page([b"no gzip", b"at all"], **{"content-encoding": "gzip"}) == b"no gzipat all"


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("/a%20b.txt", "/a%20b.txt"),
        ("/a%2Fb", "/a/b"),
        ("/a//b/", "/a/b/"),
        ("/a/../b", "/b"),
        ("/a/./b/", "/a/b/"),
        ("/x!'()*;,[]", "/x%21%27%28%29%2A;,%5B%5D"),
        ("/%c3%a9%ff", "/%C3%A9%FF"),
        ("/a%3Fb%23c%25", "/a%3Fb%23c%25"),
        ("/inner.txt%20HTTP/1.1%0d%0aX-Injected:%20yes", "/inner.txt%20HTTP/1.1%0D%0AX-Injected:%20yes"),
        ("/a%2e%2e/b", "/a../b"),
        ("/..%2f..", "/"),
        ("/", "/"),
        ("", "/"),
    ],
)
def test_paths_are_encoded_as_upstream_does(given, expected):
    """The expected ones are of Go 1.26: url.URL{Path: JoinPreservingTrailingSlash("", path)}.RequestURI()."""
    for prefix in (PREFIX, "/api/v1/nodes/n/proxy"):
        assert backend_path(f"{prefix}{given}?q=a%20b") == expected


def test_the_prefix_ends_after_the_proxy_subresource():
    assert prefix_of(f"{PREFIX}/proxy/a%2Fb") == PREFIX
    assert prefix_of("/api/v1/nodes/n:10250/proxy/proxy/") == "/api/v1/nodes/n:10250/proxy"


def test_a_request_without_trailing_slash_is_redirected():
    found = redirect_to_directory(request(f"{PREFIX}?a=b"), "")
    assert found is not None and (found.status, found.headers["location"]) == (301, f"{PREFIX}/?a=b")
    assert redirect_to_directory(request(f"{PREFIX}/"), "") is None and redirect_to_directory(request(f"{PREFIX}/x"), "x") is None
    assert (
        redirect_to_directory(request(PREFIX, "POST"), "") is None
        and redirect_to_directory(request(PREFIX, connection="Upgrade"), "") is None
    )


async def read(response):
    return b"".join([part async for part in response.stream])


@pytest.mark.parametrize(("kind", "changed"), [("text/html; charset=utf-8", True), ("text/plain", False)])
async def test_only_html_is_rewritten_but_every_redirect(kind, changed):
    async def body():
        for part in (b"<a hr", b'ef="/x">x</a>'):
            yield part

    response = await rewrite_response(Response(200, headers={"content-type": kind}, stream=body()), request(f"{PREFIX}/"), HOSTS[0])
    assert await read(response) == (f'<a href="{PREFIX}/x">x</a>' if changed else '<a href="/x">x</a>').encode()
    moved = await rewrite_response(Response(302, headers={"location": "/login"}), request(f"{PREFIX}/"), HOSTS[0])
    assert moved.headers["location"] == f"{PREFIX}/login"
