"""The sections of HAProxy's configuration for one frontend. No text of users stands in them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

from moorings_gateway.model import Frontend
from moorings_gateway.node.endpoint_counts import Address

from .certificates import list_file
from .client_rules import ClientPolicy
from .encoding import address, digest, frontend_id
from .native_rules import CLIENT, UNUSUAL_PATH, frontend_rules
from .route_metrics import COUNT

HTTP = """\
  bind unix@{jail.name}/{id} accept-proxy
  acl by_path var(txn.entry) -m beg @
  acl by_expression var(txn.entry) -m beg ~
  acl unusual_path path -m reg {unusual_path}
  http-request set-var(txn.host) req.fhdr(host),host_only,lower,rtrim(.)
  http-request set-var(txn.path) path
  http-request allow if {{ stopping }} {{ fc_http_major 1 }} !{{ var(proc.last) -m found }} {{ str(next{id}),set-var(txn.entry) -m found }}
{clients}\
  http-request set-var(txn.entry) var(txn.host),concat(|{id}),map(hosts.map) if !{{ stopping }}{same_name}
  http-request set-var(txn.entry) str(|{id}),map(hosts.map) if !{{ var(txn.entry) -m found }} !{{ stopping }}{same_name}
  http-request set-var(txn.entry) var(txn.entry),concat(,txn.path,/?),map_beg(paths.map) if by_path !unusual_path
  http-request set-var(txn.entry) var(txn.entry),concat(,txn.path,?),lower,map_beg(paths.map) if by_expression !unusual_path
{native}\
  http-request lua.route {id} {scheme}
  http-request track-sc0 var(txn.entry),field(2,|) table routes
  http-request allow unless {{ var(req.lua) -m found }}
  http-request track-sc1 var(req.client),sha1 table clients
  http-request wait-for-body time 1m at-least 1 if {{ var(req.peek) -m found }}
  http-request lua.admit
  http-request use-service lua.discard if {{ var(txn.discard) -m found }}
  http-request wait-for-body time 1m if {{ var(req.mirrors) -m found }} {{ req.hdr(content-length) -m found }}
  http-request lua.mirror if {{ var(req.mirrors) -m found }}
{count}\
  use_backend %[var(txn.entry),field(1,|),ltrim(+)]

backend next{id} from slot
  server next unix@/{id} send-proxy-v2

backend auth{id} from ruled
  option http-server-close
  server next unix@/{id} send-proxy-v2
"""
"""txn.entry gets the values of maps.py's maps, and ends as SLOT|ROUTE unless `native_rules` let the request pass.

A replaced process answers one more request on an idle HTTP/1 connection. It gets no changes, so it passes that to its successor.
That socket is named after the frontend, whose port may change.
"""
SAME_NAME = " { ssl_fc_sni,lower,strcmp(txn.host) eq 0 }"
"""Otherwise the request may be for another listener than the connection"""
STREAM = """\
  tcp-request content lua.stream {id} {stage}
  tcp-request content track-sc0 var(txn.entry),field(2,|) table routes
  use_backend %[var(txn.entry),field(1,|)]
"""
LOG = "  log fd@3 len 8192 format raw local0 emerg\n  {rule} set-log-level emerg\n"
"""Only a lower level keeps HAProxy's own messages, which are not JSON, out of the access log. process.py opens the descriptor"""
CLIENT_HELLO = "  tcp-request inspect-delay 5s\n  tcp-request content reject if !{ req.ssl_hello_type 1 }\n"


def frontend_sections(frontend: Frontend, addresses: Sequence[Address], jail: Path, log: bool, clients: ClientPolicy) -> Iterator[str]:
    """Yield the sections of a frontend. Where a port has TLS listeners, the server name decides which inner frontend decrypts, if any.

    Without addresses it listens on an unused Unix socket, so that its certificates can still be changed at run time.
    """
    name, protocols = frontend_id(frontend["name"]), {each["protocol"] for each in frontend["listeners"] if each["valid"]}
    binds = [f"{address(place)} name node{number}" for number, place in enumerate(addresses)]
    binds = binds or [f"unix@{jail}/{frontend['nodePort']}unused"]

    def section(suffix: str, mode: str, places: Sequence[str], options: str, rules: str) -> str:
        logs = LOG.format(rule="http-request" if mode == "http" else "tcp-request content") if log else ""
        session = f"  tcp-request session {CLIENT}\n" if mode == "http" else ""
        rules = ("" if suffix else clients.connection_rules(frontend)) + session + logs + rules
        return f"frontend {name}{suffix} from {mode}\n" + "".join(f"  bind {each}{options}\n" for each in places) + rules

    if protocols in ({"HTTP"}, {"HTTPS"}):
        yield section(
            "", "http", binds, _https(frontend) * ("HTTPS" in protocols), _http(frontend, jail, clients, secure="HTTPS" in protocols)
        )
    elif protocols == {"TCP"}:
        yield section("", "tcp", binds, "", STREAM.format(id=name, stage="plain"))
    elif protocols != {"UDP"}:
        yield section("", "tcp", binds, "", CLIENT_HELLO + STREAM.format(id=name, stage="hello"))
        inner = {
            "HTTPS": ("http", _https(frontend), _http(frontend, jail, clients, secure=True)),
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


def _http(frontend: Frontend, jail: Path, clients: ClientPolicy, *, secure: bool) -> str:
    has_names = secure and any(each["hostname"] for each in frontend["listeners"])
    same_name = SAME_NAME * has_names
    scheme = "https" if secure else "http"
    about = {"id": frontend_id(frontend["name"]), "scheme": scheme}
    rules = clients.request_rules(frontend, scheme)
    native = frontend_rules(scheme, has_trusted_proxies=bool(clients.trusted_proxies))
    return HTTP.format(**about, jail=jail, clients=rules, same_name=same_name, native=native, unusual_path=UNUSUAL_PATH, count=COUNT)
