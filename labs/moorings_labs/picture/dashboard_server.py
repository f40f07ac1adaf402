"""`moorings dashboard`: serves the page on loopback, to its own origin only.

A lab is for root to read, and loopback is open to every local user, so the path holds a random token. A foreign Host header is what DNS
rebinding looks like; Origin and Sec-Fetch-Site are what browsers send for other pages.
"""

import asyncio
import hashlib
import json
import re
import secrets
import time
from collections.abc import Callable

from moorings_core.base.http.message import Request, Response
from moorings_core.base.http.server import HttpServer
from moorings_core.ports.errors import MooringsError
from moorings_labs.lab import Lab, LabError, find_lab
from moorings_labs.rootless import outside

from . import dashboard_page, live_flows, markup, scene
from .live_objects import LiveObjects
from .markup import tag

ADDRESS = "127.0.0.1"
OWN_HOST = re.compile(r"(127\.0\.0\.1|localhost|\[::1\])(:[0-9]{1,5})?")
"""With any port: `ssh -L` may forward from another one"""
REST_FACTOR = 9
"""A rendering is reused for this many times its CPU time, so drawing takes at most a tenth of a core from the lab"""
HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "frame-ancestors 'none'",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
}


class Dashboard:
    """Answers the requests for one lab."""

    def __init__(self, name: str, live: LiveObjects) -> None:
        self.path = f"/{secrets.token_urlsafe(16)}/"
        self.flows = live_flows.FlowSummary()
        self._name = name
        self._live = live
        self._html = ""
        self._problem = ""
        self._reused_until = 0.0

    async def answer(self, request: Request) -> Response:
        """Return the page, its content, or an empty refusal."""
        if not _is_own_origin(request) or not secrets.compare_digest(request.path[: len(self.path)].encode(), self.path.encode()):
            return Response(403, headers=dict(HEADERS))
        if request.method != "GET":
            return Response(405, headers=HEADERS | {"Allow": "GET"})
        if request.path == self.path:
            banner = tag("div", "loading", id="freshness", role="status")
            page = markup.page(f"{self._name} - moorings", banner, tag("main"), script=markup.asset("dashboard.js"))
            return Response(200, page.encode(), HEADERS | {"Content-Type": "text/html; charset=utf-8"})
        if request.path != f"{self.path}view":
            return Response(404, headers=dict(HEADERS))
        if time.monotonic() >= self._reused_until:
            self._render()
        version = hashlib.sha256(self._html.encode()).hexdigest()
        view = {"version": version, "problem": self._problem, "html": "" if request.query.get("known") == version else self._html}
        return Response(200, json.dumps(view).encode(), HEADERS | {"Content-Type": "application/json"})

    def _render(self) -> None:
        started = time.process_time()
        try:
            self._html = markup.html(dashboard_page.render(scene.of_lab(find_lab(self._name), self._live.objects), time.time(), self.flows))
            self._problem = self._live.problem
        except (MooringsError, OSError) as error:
            self._problem = str(error)
        self._reused_until = time.monotonic() + REST_FACTOR * (time.process_time() - started)


async def serve(lab: Lab, port: int, announce: Callable[[str], None]) -> None:
    """Serve until cancelled. announce: gets the page's URL once it is served. Raises LabError."""
    live = LiveObjects(lab.layout.kubeconfig)
    dashboard = Dashboard(lab.state.name, live)
    server = HttpServer(dashboard.answer, takes_body=lambda request: False)
    try:
        listener = outside.bound_socket(ADDRESS, port)
        listener.listen()
        listener.setblocking(False)
        port = server.start_on([listener], None)
    except OSError as error:
        raise LabError(f"cannot listen on {ADDRESS}:{port}: {error.strerror}; leave out --port to get a free one") from None
    try:
        announce(f"http://{ADDRESS}:{port}{dashboard.path}")
        await asyncio.gather(live.run(), live_flows.follow(lab.layout.kubeconfig, dashboard.flows))
    finally:
        await server.close()


def _is_own_origin(request: Request) -> bool:
    hosts = request.values("host")
    return (
        len(hosts) == 1
        and OWN_HOST.fullmatch(hosts[0]) is not None
        and all(origin == f"http://{hosts[0]}" for origin in request.values("origin"))
        and all(site in ("none", "same-origin") for site in request.values("sec-fetch-site"))
    )
