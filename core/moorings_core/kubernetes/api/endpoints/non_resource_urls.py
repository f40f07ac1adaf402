"""Non-resource URLs: health, version, discovery, OpenAPI, metrics, the token issuer's keys."""

from __future__ import annotations

import asyncio
import platform

import orjson

from moorings_core.base.http.message import Request, Response
from moorings_core.base.monitoring.metrics import render
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.scheme.discovery import Discovery, Document
from moorings_core.base.scheme.kinds import Scheme
from moorings_core.base.scheme.openapi_v2 import PROTOBUF, OpenApiV2
from moorings_core.base.scheme.openapi_v3 import OpenApi

from .health import Health
from .metrics_endpoint import Metrics

VERSION = {
    "major": "1",
    "minor": "37",
    "emulationMajor": "1",
    "emulationMinor": "37",
    "minCompatibilityMajor": "1",
    "minCompatibilityMinor": "36",
    "gitVersion": "v1.37.2+moorings",
    "gitCommit": "",
    "gitTreeState": "clean",
    "buildDate": "2026-11-24T00:00:00Z",
    "goVersion": f"python{platform.python_version()}",
    "compiler": platform.python_implementation(),
    "platform": f"linux/{ {'x86_64': 'amd64', 'aarch64': 'arm64'}.get(platform.machine(), platform.machine()) }",
}
PATHS = (
    "/.well-known/openid-configuration",
    "/api",
    "/api/v1",
    "/apis",
    "/apis/",
    "/metrics",
    "/metrics/slis",
    "/openapi/v2",
    "/openapi/v3",
    "/openapi/v3/",
    "/openid/v1/jwks",
    "/version",
)
"""In addition to those of groups and health checks"""
METRICS_PROTOBUF = "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited"
AGGREGATED = "apidiscovery.k8s.io"
IMMUTABLE = "public, immutable"
MAX_OFFERS = 32
"""Media types of an Accept header that are looked at; Prometheus sends five"""


class NonResourceUrls:
    """Answers paths outside the resources."""

    def __init__(self, scheme: Scheme, signer: TokenSigner, metrics: Metrics, health: Health) -> None:
        self._describing = asyncio.Lock()
        self._discovery, self._openapi, self._openapi_v2 = Discovery(scheme), OpenApi(scheme), OpenApiV2(scheme)
        self._scheme, self._signer, self._metrics, self._health = scheme, signer, metrics, health

    def forget(self) -> None:
        """Invalidate discovery and schemas, which are rebuilt on demand: the served resources have changed."""
        self._discovery.forget()
        self._openapi.forget()
        self._openapi_v2.forget()

    async def answer(self, request: Request) -> Response:
        """Answer a GET of a known path."""
        path = request.path.rstrip("/") or "/"
        match path.strip("/").split("/"):
            case [""]:
                return _json({"paths": self._paths()})
            case ["version"]:
                return _json(VERSION)
            case ["healthz" | "livez" | "readyz" as name, *one]:
                return self._health.answer(name, "/".join(one), request) or no_page()
            case ["metrics"]:
                if prefers_protobuf(request.headers.get("accept", "")):
                    return Response(200, self._metrics.protobuf(), {"Content-Type": METRICS_PROTOBUF})
                return Response(200, await self._metrics.text(), {"Content-Type": "text/plain; version=0.0.4"})
            case ["metrics", "slis"]:
                return Response(200, render(self._health.measures()), {"Content-Type": "text/plain; version=0.0.4"})
            case ["openid", "v1", "jwks"]:
                return Response(200, self._signer.jwks(), {"Content-Type": "application/jwk-set+json"})
            case [".well-known", "openid-configuration"]:
                return _json(self._issuer())
        if path.startswith("/openapi/"):  # a definition of 3 MB takes long to describe
            async with self._describing:
                found = await asyncio.to_thread(self._document, request, path)
        else:
            found = self._document(request, path)
        if found is None:
            return no_page()
        return _conditional(request, found)

    def _paths(self) -> list[str]:
        """Return all paths that are served here."""
        groups = [f"/apis/{name}{part}" for name, versions in self._scheme.all_groups() for part in ("", *(f"/{v}" for v in versions))]
        return sorted({*PATHS, *groups, *self._health.paths()})

    def _document(self, request: Request, path: str) -> Document | None:
        aggregated = AGGREGATED in request.headers.get("accept", "")
        match path.strip("/").split("/"):
            case ["api"]:
                return self._discovery.api(aggregated=aggregated)
            case ["apis"]:
                return self._discovery.apis(aggregated=aggregated)
            case ["apis", group]:
                return self._discovery.group(group)
            case ["api", version]:
                return self._discovery.resources("", version)
            case ["apis", group, version]:
                return self._discovery.resources(group, version)
            case ["openapi", "v2"]:
                return self._openapi_v2.document(protobuf=PROTOBUF in request.headers.get("accept", ""))
            case ["openapi", "v3"]:
                return self._openapi.index()
            case ["openapi", "v3", "api", version]:
                return self._openapi.document("", version)
            case ["openapi", "v3", "apis", group, version]:
                return self._openapi.document(group, version)
        return None

    def _issuer(self) -> dict[str, object]:
        issuer = self._signer.issuer
        return {
            "issuer": issuer,
            "jwks_uri": f"{issuer}/openid/v1/jwks",
            "response_types_supported": ["id_token"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["ES256"],
        }


def prefers_protobuf(accept: str) -> bool:
    """Whether a client prefers Prometheus' protobuf format to its text.

    Source: prometheus/common, expfmt/expfmt.go, Negotiate.
    """
    best, weight = "", 0.0
    for offer in accept.lower().split(",")[:MAX_OFFERS]:
        kind, *parameters = (part.strip() for part in offer.split(";"))
        given = dict(parameter.partition("=")[::2] for parameter in parameters)
        try:
            q = float(given.get("q", 1))
        except ValueError:
            q = 0.0
        is_protobuf = kind == "application/vnd.google.protobuf" and given.get("proto") == "io.prometheus.client.metricfamily"
        if is_protobuf and given.get("encoding") != "delimited":
            continue
        if q > weight and (is_protobuf or kind in ("text/plain", "text/*", "*/*")):
            best, weight = kind, q
    return best == "application/vnd.google.protobuf"


def no_page() -> Response:
    """Return the answer for a path that no part of the API serves."""
    return Response(404, b"404 page not found\n", {"Content-Type": "text/plain; charset=utf-8"})


def _conditional(request: Request, document: Document) -> Response:
    headers = {"Content-Type": document.content_type, "ETag": document.etag, "Vary": "Accept"}
    if "hash" in request.query:
        headers["Cache-Control"] = IMMUTABLE
    if request.headers.get("if-none-match") == document.etag:
        return Response(304, b"", headers)
    return Response(200, document.body, headers)


def _json(obj: object) -> Response:
    return Response(200, orjson.dumps(obj), {"Content-Type": "application/json"})
