"""The sections of HAProxy's configuration for one frontend. No text of users stands in them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

from moorings_gateway.model import Frontend

from .certificates import list_file
from .encoding import address, digest, frontend_id

HTTP = """\
  bind unix@{jail}/{port}next accept-proxy
  http-request allow if {{ stopping }} {{ fc_http_major 1 }}
  http-request set-header X-Forwarded-For %[src]
  http-request set-header X-Forwarded-Proto {scheme}
{more}\
  http-request set-var(txn.host) req.hdr(host),host_only,lower
  http-request set-var(txn.path) path
  http-request set-var(req.table) var(txn.host),concat(|{id}),map(hosts.map)
  http-request set-var(req.table) str(|{id}),map(hosts.map) unless {{ var(req.table) -m found }}
  http-request set-var(txn.entry) var(req.table),concat(,txn.path,/?),map_beg(paths.map) if !{{ path -m reg /[./]|% }}{same_name}
  http-request lua.route {id} {scheme} unless {{ var(txn.entry) -m beg http }}
  http-request track-sc0 var(txn.entry),field(2,|) table routes
  http-request allow unless {{ var(req.lua) -m found }}
  http-request track-sc1 var(req.client),sha1 table clients
  http-request lua.admit
  http-request wait-for-body time 1s if {{ var(req.mirrors) -m found }}
  http-request lua.mirror if {{ var(req.mirrors) -m found }}
  http-response lua.respond if {{ var(txn.respond) -m found }}
  http-after-response set-var(res.count) sc0_inc_gpc0 if {{ status 400:499 }}
  http-after-response set-var(res.count) sc0_inc_gpc1 if {{ status 500:599 }}
  use_backend next{id} if {{ stopping }} !{{ var(txn.entry) -m found }}
  use_backend %[var(txn.entry),field(1,|)]

backend next{id} from slot
  server next unix@/{port}next send-proxy-v2
"""
"""A replaced process answers one more request on an idle HTTP/1 connection. It gets no changes, so it passes that to its successor"""
OF_INGRESS = """\
  http-request set-header X-Real-IP %[src]
  http-request set-header X-Forwarded-Host %[req.fhdr(host)]
  http-request set-header X-Forwarded-Port {port}
"""
SAME_NAME = " { ssl_fc_sni,lower,strcmp(txn.host) eq 0 }"
"""Otherwise the request may be for another listener than the connection"""
STREAM = """\
  tcp-request content lua.stream {id} {stage}
  tcp-request content track-sc0 var(txn.entry),field(2,|) table routes
  use_backend %[var(txn.entry),field(1,|)]
"""
LOG = "  log fd@{descriptor} len 8192 format raw local0 emerg\n  {rule} set-log-level emerg\n"
"""Only a lower level keeps HAProxy's own messages, which are not JSON, out of the access log"""
CLIENT_HELLO = "  tcp-request inspect-delay 5s\n  tcp-request content reject if !{ req.ssl_hello_type 1 }\n"


def frontend_sections(frontend: Frontend, addresses: Sequence[str], jail: Path, log: int) -> Iterator[str]:
    """Yield the sections of a frontend. Where a port has TLS listeners, the server name decides which inner frontend decrypts, if any."""
    name, protocols = frontend_id(frontend["name"]), {each["protocol"] for each in frontend["listeners"] if each["valid"]}
    binds = [address((each, frontend["nodePort"])) for each in addresses]

    def section(suffix: str, mode: str, places: Sequence[str], options: str, rules: str) -> str:
        logs = LOG.format(descriptor=log, rule="http-request" if mode == "http" else "tcp-request content") if log else ""
        return f"frontend {name}{suffix} from {mode}\n" + "".join(f"  bind {each}{options}\n" for each in places) + logs + rules

    if protocols in ({"HTTP"}, {"HTTPS"}):
        yield section("", "http", binds, _https(frontend) * ("HTTPS" in protocols), _http(frontend, jail, secure="HTTPS" in protocols))
    elif protocols == {"TCP"}:
        yield section("", "tcp", binds, "", STREAM.format(id=name, stage="plain"))
    elif protocols != {"UDP"}:
        yield section("", "tcp", binds, "", CLIENT_HELLO + STREAM.format(id=name, stage="hello"))
        inner = {
            "HTTPS": ("http", _https(frontend), _http(frontend, jail, secure=True)),
            "TLS": ("tcp", f" ssl crt-list {list_file(frontend['name'])}", STREAM.format(id=name, stage="decrypted")),
        }
        for protocol in sorted(protocols & inner.keys()):
            (mode, options, rules), socket = inner[protocol], f"{frontend['nodePort']}{protocol}"
            yield section(protocol, mode, [f"unix@{jail}/{socket}"], f" accept-proxy{options}", rules)
            yield f"backend to{name}{protocol} from base\n  server inner unix@/{socket} send-proxy-v2\n"


def client_ca_files(frontend: Frontend) -> dict[str, str]:
    """Return the file with the CAs of a frontend's clients, by its name."""
    return {f"tls/{digest(frontend['clientCa'])}.ca": frontend["clientCa"]} if "clientCa" in frontend else {}


def _https(frontend: Frontend) -> str:
    verify = "optional ca-ignore-err all crt-ignore-err all" if frontend.get("clientOptional") else "required"
    clients = "".join(f" ca-file {name} verify {verify}" for name in client_ca_files(frontend))
    return f" ssl crt-list {list_file(frontend['name'])} alpn h2,http/1.1{clients}"


def _http(frontend: Frontend, jail: Path, *, secure: bool) -> str:
    has_names = secure and any(each["hostname"] for each in frontend["listeners"])
    more, same_name = (OF_INGRESS.format(port=frontend["port"]), "") if frontend.get("ingress") else ("", SAME_NAME * has_names)
    about = {"id": frontend_id(frontend["name"]), "port": frontend["nodePort"], "scheme": "https" if secure else "http"}
    return HTTP.format(**about, jail=jail, more=more, same_name=same_name)
