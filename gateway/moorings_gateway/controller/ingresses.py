"""The reconciler of an Ingress: its rules and certificates, its status, Events about what does not work.

Source: networking.k8s.io/v1 IngressSpec. Where Ingresses have the same host and path the oldest wins, as in ingress-nginx.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, cast
from urllib.parse import quote

from moorings_core.ports.objects import Key, Object
from moorings_gateway.matching import PLAIN
from moorings_gateway.model import MAX_PATH, Actions, Backend, Certificate, Rule
from moorings_gateway.resources import INGRESSES

from . import local_issuer, values
from .annotations import OF_INGRESS, Annotations
from .backends import service_target
from .classes import HTTP, HTTPS, class_problem, ingress_addresses, serves_ingress
from .conditions import Problem, status_of
from .ingress_annotations import options_of
from .references import key_pair
from .view import Outcome, View, age

ACME = "/.well-known/acme-challenge/"
"""Source: RFC 8555, 8.3"""
TO_HTTPS: Actions = {"redirect": {"scheme": "https", "statusCode": 308}}
REDIRECTS, PATHS, FALLBACKS = range(3)


def reconcile_ingress(view: View, key: Key) -> Outcome:
    """Return what follows from an Ingress."""
    ingress = view.get(INGRESSES, key)
    if ingress is None:
        return Outcome()
    if not serves_ingress(view, ingress):
        return _released(view, ingress)
    translation = _Translation(view, ingress)
    translation.outcome.statuses.append((INGRESSES, ingress, {"loadBalancer": {"ingress": ingress_addresses(view) or None}}))
    return translation.outcome


def _released(view: View, ingress: Object) -> Outcome:
    outcome = Outcome(warnings=[(ingress, "UnknownClass", problem)] if (problem := class_problem(view, ingress)) else [])
    shown = (status_of(ingress).get("loadBalancer") or {}).get("ingress")
    if shown and shown == ingress_addresses(view):
        outcome.statuses.append((INGRESSES, ingress, {"loadBalancer": {"ingress": None}}))
    return outcome


class _Translation:
    """Translates one Ingress into `outcome`."""

    def __init__(self, view: View, ingress: Object) -> None:
        self._view, self._ingress, self._namespace = view, ingress, ingress["metadata"]["namespace"]
        self.outcome, annotations = Outcome(), Annotations(ingress, OF_INGRESS)
        self._options = options_of(view, ingress, annotations)
        self._issues = local_issuer.is_wanted(view, ingress, annotations)
        self._hosts = list(dict.fromkeys(rule.get("host", "") for rule in ingress["spec"].get("rules") or ()))
        self._with_tls = {host for tls in ingress["spec"].get("tls") or () for host in tls.get("hosts") or self._hosts}
        self.outcome.fragment = {"rules": [*self._paths(), *self._fallbacks()], "certificates": list(self._certificates())}
        self.outcome.warnings += [(ingress, reason, message) for reason, message in annotations.warnings()]

    def _warn(self, reason: str, message: str) -> None:
        self.outcome.warnings.append((self._ingress, reason, message))

    def _paths(self) -> Iterator[Rule]:
        for number, rule in enumerate(self._ingress["spec"].get("rules") or ()):
            for index, path in enumerate((rule.get("http") or {}).get("paths") or ()):
                field = f"spec.rules[{number}].http.paths[{index}]"
                try:
                    match, backend = self._match(path), self._backend(field, path["backend"])
                    yield from self._rules(field, rule.get("host", ""), match, backend, PATHS, path.get("path") or "/")
                except ValueError as error:
                    self._warn("InvalidPath", f"{field}: {error}")

    def _match(self, path: Object) -> tuple[str, str]:
        text, exact = path.get("path") or "/", path["pathType"] == "Exact"
        if len(text) > MAX_PATH:
            raise ValueError(f"a path may have {MAX_PATH} characters")
        if self._options.regex and not exact and text != "/":
            return "Regex", values.regex(f"(?i)^(?:{values.regex(text)})")
        if path["pathType"] == "ImplementationSpecific" and re.search(r"[*(\[]", text):
            self._warn("LiteralPath", f"{text} is taken as a prefix; for a regular expression set the annotation use-regex")
        return "Exact" if exact else "Prefix", text

    def _fallbacks(self) -> Iterator[Rule]:
        default, options = self._ingress["spec"].get("defaultBackend"), self._options
        for host in self._hosts or ("",):
            if default:
                yield from self._rules(
                    "spec.defaultBackend", host, ("Prefix", "/"), self._backend("spec.defaultBackend", default), FALLBACKS
                )
            if options.app_root:
                yield self._redirect("app-root", host, ("Exact", "/"), {"url": options.app_root, "statusCode": 302})
            if options.www_redirect and (other := _other_name(host)):
                yield self._redirect("from-to-www-redirect", other, ("Prefix", "/"), {"hostname": host, "statusCode": 308})

    def _redirect(self, annotation: str, host: str, match: tuple[str, str], redirect: Object) -> Rule:
        rank = REDIRECTS if match[0] == "Exact" else FALLBACKS
        return {**self._rule(annotation, match, rank), "hosts": [(HTTP, host), (HTTPS, host)], "actions": {"redirect": redirect}}

    def _rule(self, field: str, match: tuple[str, str], rank: int) -> Rule:
        route = f"Ingress/{self._namespace}/{self._ingress['metadata']['name']}"
        about = {"route": route, "field": field, "pathType": match[0], "path": match[1], "order": [rank, *age(self._ingress)]}
        return cast("Rule", {**about, "hosts": [], "backends": []})

    def _rules(self, field: str, host: str, match: tuple[str, str], backend: Backend, rank: int, written: str = "/") -> Iterator[Rule]:
        rule: Rule = {**self._rule(field, match, rank), "hosts": [(HTTP, host), (HTTPS, host)], "backends": [backend]}
        if self._options.canary is not None:
            for conditions in self._options.canary:
                yield {**rule, "canary": True, "conditions": conditions}
            return
        is_challenge, actions = f"{match[1]}/".startswith(ACME), _for_path(self._options.actions, written, is_regex=match[0] == "Regex")
        for name in ("basicAuth", "externalAuth", "rewrite") if is_challenge else ():
            actions.pop(name, None)
        if "target" in backend and backend["target"]["protocol"] == "h2" and "maxBody" in actions:
            actions["maxLength"] = actions.pop("maxBody")
            self._warn("UnsupportedAnnotation", f"{field}: proxy-body-size limits only bodies with a Content-Length: endpoints of HTTP/2")
        rule["actions"] = cast("Actions", actions)
        has_tls = host in self._with_tls or f"*.{host.partition('.')[2]}" in self._with_tls
        if not is_challenge and (has_tls if self._options.ssl_redirect is None else self._options.ssl_redirect):
            yield {**rule, "hosts": [(HTTP, host)], "backends": [], "actions": TO_HTTPS}
            rule["hosts"] = [(HTTPS, host)]
        yield rule

    def _backend(self, field: str, backend: Object) -> Backend:
        try:
            if "service" not in backend:
                raise Problem("UnsupportedBackend", "resource backends are not supported, as no kind but Service has endpoints")
            service, port = Key(self._namespace, backend["service"]["name"]), backend["service"]["port"]
            return {"weight": 1, "target": self._options.target(service_target(self._view, service, port.get("number") or port["name"]))}
        except Problem as problem:
            self._warn(problem.reason, f"{field}: {problem}; its requests get 503")
            return {"weight": 1, "actions": {"status": 503}}

    def _certificates(self) -> Iterator[Certificate]:
        for number, tls in enumerate(self._ingress["spec"].get("tls") or ()):
            hosts = [host for host in tls.get("hosts") or self._hosts if host]
            if not hosts or not tls.get("secretName"):
                continue
            key = Key(self._namespace, tls["secretName"])
            if self._issues:
                local_issuer.request(self.outcome, key, hosts)
            try:
                pems = [key_pair(self._view, key, "InvalidCertificate")]
                yield from (Certificate(frontend=HTTPS, hostname=host, pems=pems, order=age(self._ingress)) for host in hosts)
            except Problem as problem:
                if not (self._issues and local_issuer.is_missing(self._view, key)):
                    self._warn(problem.reason, f"spec.tls[{number}]: {problem}; the default certificate is served")


def _for_path(actions: Actions, path: str, *, is_regex: bool) -> dict[str, Any]:
    """A path is not rewritten to itself. An affinity cookie is for the rule's path, so that those of one host don't replace each other."""
    found: dict[str, Any] = dict(actions)
    if found.get("rewrite", {}).get("template") == path:
        found["rewrite"] = {name: value for name, value in found["rewrite"].items() if name != "template"}
    if "affinity" in found and not found["affinity"]["path"] and not is_regex:
        found["affinity"] = found["affinity"] | {"path": quote(path.rstrip("/") or "/", f"{PLAIN}%")}
    return {name: value for name, value in found.items() if value}


def _other_name(host: str) -> str:
    """Return a host with or without www, "" where there is none."""
    if not host or host.startswith("*"):
        return ""
    return host.removeprefix("www.") if host.startswith("www.") else f"www.{host}"
