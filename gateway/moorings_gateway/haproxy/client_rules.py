"""A frontend's rules about its clients: who may connect, whose address counts, which requests and headers are refused.

Source: HAProxy 2.6's configuration.txt; RFC 9112, 3.2 (Host); RFC 6797 (HSTS); ingress-nginx's nginx.tmpl for the headers.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from ipaddress import ip_network
from typing import Any

from moorings_gateway.model import Frontend

from .encoding import frontend_id

TRUSTED = "trusted.ranges"
BALANCERS = "balancers.ranges"
HOST = r"""  acl has_host req.fhdr(host) -m found
  acl valid_host req.fhdr(host) -m reg '^(?:(?:[\w-]++\.?+)++|\[[0-9A-Fa-f:.]++\])(?::\d{0,5})?\z'
  http-request deny deny_status 400 if !valid_host has_host || { req.fhdr_cnt(host) gt 1 }
  http-request replace-header host '^([^:]*)\.(:\d*|)$' '\1\2'
"""
RAW_BYTES = r"""  option accept-invalid-http-request
  acl valid_headers req.hdrs -m reg '^(?:[-!#$%&\x27*+.^`|~\w]++: [^\x00\r\n]*+\r\n)*+\r\n\z'
  http-request deny deny_status 400 if !valid_headers || { url -m reg '[\x00-\x20#]' } || !{ req.ver 1.0 1.1 2.0 }
  http-request set-var-fmt(req.target) '%[req.fhdr(host)] %[url,bytes(0,300)]' if { fc_http_major 1 } !{ url -m beg / }
  acl same_authority var(req.target) -i -m reg '^(?<host>\S+) (?:\*$|https?://\k<host>(?:/|$))'
  http-request deny deny_status 400 if { var(req.target) -m found } !same_authority
"""
"""nginx accepts bytes above 127 in a URL. HAProxy's option for that turns off other checks too, so these rules repeat them"""
FORWARDED = f"""\
  http-request lua.forwarded if {{ src -f {TRUSTED} }}
  http-request deny deny_status 400 if {{ src -f {TRUSTED} }} !{{ var(req.origin) -m found }}
  http-request set-src var(req.origin)
"""
CONNECTION = """\
  http-request del-header connection unless { req.hdr(connection) -i upgrade }
  http-request replace-header connection .* upgrade
"""
"""HAProxy passes on the names in Connection, and a proxy behind it would drop those headers, the gateway's too. Source: RFC 9110, 7.6.1"""
UNUSUAL_NAMES = "^proxy$|[^a-z0-9-]"
LOOKALIKES = "^proxy$|^(?=.*[^a-z0-9-])x.(forwarded.|real.ip$|scheme$)"
"""CGI-style servers read X_Forwarded_For as X-Forwarded-For, and Proxy as the variable HTTP_PROXY"""


@dataclass(frozen=True, slots=True)
class ClientPolicy:
    """The parameters about clients. internal: the cluster's own ranges, to which a Service's source ranges don't apply."""

    trusted_proxies: tuple[str, ...] = ()
    balancers: tuple[str, ...] = ()
    internal: tuple[str, ...] = ()
    hsts: str = ""
    underscores: bool = False

    @classmethod
    def of(cls, parameters: Mapping[str, Any], internal: Iterable[str]) -> ClientPolicy:
        """Return the policy of validated parameters."""
        return cls(
            trusted_proxies=tuple(parameters.get("trustedProxies") or ()),
            balancers=tuple(parameters.get("proxyProtocolFrom") or ()),
            internal=tuple(internal),
            hsts=parameters.get("hsts") or "",
            underscores=bool(parameters.get("underscoresInHeaders")),
        )

    def files(self, frontends: Iterable[Frontend]) -> dict[str, str]:
        """Return the files with address ranges, by name. Lua reads the trusted ones as a map, which needs values."""
        files = {TRUSTED: _lines(self.trusted_proxies), BALANCERS: _lines(self.balancers)}
        files["trusted.map"] = files[TRUSTED].replace("\n", " 1\n")
        for frontend in frontends:
            if "sourceRanges" in frontend:
                files[_sources_file(frontend)] = _lines((*frontend["sourceRanges"], *self.internal))
        return files

    def connection_rules(self, frontend: Frontend) -> str:
        """Return the rules of the section that listens on the node's port. Its Unix socket has only clients that have passed them."""
        rules = f"  tcp-request connection expect-proxy layer4 if {{ src -f {BALANCERS} }}\n" if self.balancers else ""
        if "sourceRanges" in frontend:
            rules += f"  tcp-request session reject if {{ so_name -m beg node }} !{{ src -f {_sources_file(frontend)} }}\n"
        return rules

    def request_rules(self, frontend: Frontend, scheme: str) -> str:
        """Return the rules that check a request and tell the endpoint about its client."""
        is_ingress = frontend.get("ingress", False)
        rules = RAW_BYTES * is_ingress + HOST + CONNECTION
        port = str(frontend["port"])
        scheme_sample = f"var(txn.scheme,{scheme})"
        if self.trusted_proxies:
            rules += FORWARDED
            scheme = f"%[{scheme_sample}]"
            port = f"%[var(req.port,{port})]"
        rules += f"  http-request del-header '{UNUSUAL_NAMES if is_ingress and not self.underscores else LOOKALIKES}' -m reg\n"
        headers = {"X-Forwarded-For": "%[src]", "X-Forwarded-Proto": scheme}
        if is_ingress:
            headers |= {"X-Real-IP": "%[src]", "X-Forwarded-Host": "%[req.fhdr(host)]", "X-Forwarded-Port": port}
            headers |= {"X-Forwarded-Scheme": scheme, "X-Scheme": scheme}
        if is_ingress and self.hsts:
            condition = f"{{ {scheme_sample} -m str https }} !{{ res.fhdr(strict-transport-security) -m found }}"
            rules += f"  http-after-response set-header Strict-Transport-Security '{self.hsts}' if {condition}\n"
        return rules + "".join(f"  http-request set-header {name} {value}\n" for name, value in headers.items())


def _sources_file(frontend: Frontend) -> str:
    """In the directory that each start empties."""
    return f"tls/{frontend_id(frontend['name'])}.ranges"


def _lines(ranges: Iterable[str]) -> str:
    return "".join(f"{ip_network(text, strict=False)}\n" for text in ranges)
