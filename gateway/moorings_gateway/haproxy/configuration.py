"""HAProxy's configuration, as a pure function of frontends, slots and settings. Source: HAProxy 2.6's configuration.txt"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from moorings_gateway.model import Frontend, node_ports
from moorings_gateway.parameters import RELOAD_GRACE_SECONDS

from .client_rules import ClientPolicy
from .frontends import frontend_sections
from .native_rules import IN_SLOT
from .route_metrics import STORED
from .slots import Slots

NOBODY = 65534
KEEP_ALIVE_SECONDS = 60
MIN_TUNNEL_SECONDS = 3600
SOCKET = "runtime.sock"
JAIL = "jail"
LOG_FIELDS = (
    '"time":"%[date,utime(%Y-%m-%dT%H:%M:%SZ)]","client":"%ci","route":"%[var(txn.entry),field(2,|)]","endpoint":"%si:%sp","bytes":%B'
)
HTTP_FIELDS = (
    '"method":"%[capture.req.method,json]","host":"%[var(txn.host),json(utf8s)]","path":"%[var(txn.path),bytes(0,1024),json(utf8s)]",'
    '"status":%ST,"milliseconds":%Ta,"retries":"%rc","end":"%ts"'
)
GLOBAL = """\
global
  stats socket unix@{socket} mode 600 level admin expose-fd listeners
  stats timeout 1d
  maxconn {descriptors}
  chroot {jail}
  uid {nobody}
  gid {nobody}
  unix-bind uid {nobody} mode 600
  httpclient.ssl.verify none
  tune.bufsize 32768
  tune.http.maxhdr 200
  tune.h2.initial-window-size 524288
  # All frontends would share this cache, and a session from one would skip the client certificate of another. Tickets are not shared.
  tune.ssl.cachesize 0
  hard-stop-after {grace}s
  tune.pattern.cache-size 0
  ssl-default-bind-options ssl-min-ver TLSv1.2
  lua-prepend-path '{lua}/?.lua'
  lua-load-per-thread '{lua}/main.lua'
{last}
defaults base
  maxconn {connections}
  timeout connect 5s
  timeout client {idle}s
  timeout server {idle}s
  timeout tunnel {tunnel}s
  timeout client-fin 30s
  retries 3
  option redispatch 1
  balance roundrobin

defaults tcp from base
  mode tcp
  log-format '{{{fields},"milliseconds":%Tt,"end":"%ts"}}'

defaults http from base
  mode http
  # An option of backends, but HAProxy 2.6 watches for the client's close only if the frontend inherits it too.
  option abortonclose
  timeout http-request 10s
  timeout http-keep-alive {keep_alive}s
  option {connection_mode}
  option idle-close-on-response
  option http-ignore-probes
  log-format '{{{fields},{http_fields}}}'

defaults slot from base
  mode http
  option abortonclose
  option http-no-delay
  timeout http-request 10s
  timeout http-keep-alive {keep_alive}s

defaults ruled from slot
{ruled}
# Rules of defaults are not inherited by other defaults.
defaults annotated from slot
{ruled}{annotated}
defaults retrying from slot
  http-request wait-for-body time 1m if {{ req.hdr(content-length) -m found }}
{ruled}
backend routes from base
  stick-table type string len 330 size 100k expire 1d store {counters}

backend clients from base
  stick-table type binary len 20 size 1m expire 2m store conn_cur,gpc0_rate(5s),gpc1_rate(1m)

# The gateway's own requests, and those whose bodies are counted, have the id of their slot in a header. Only HAProxy can open the socket.
frontend internal from slot
  bind unix@{jail}/internal.sock
  option accept-invalid-http-request
  http-request set-var(txn.entry) req.fhdr(x-moorings-slot),map(slots.map)
  # An authentication request for a served host goes through its frontend, with the client's address. Port 1 marks it there.
  acl for_frontend req.fhdr(x-moorings-slot) -m beg auth
  http-request set-var(txn.entry) req.fhdr(x-moorings-slot) if for_frontend
  http-request set-src req.fhdr(x-moorings-client) if for_frontend
  http-request set-dst src if for_frontend
  http-request set-dst-port int(1) if for_frontend
  http-request set-var(txn.timeout) req.fhdr(x-moorings-timeout)
  http-request set-var(txn.server) req.fhdr(x-moorings-server)
  http-request del-header x-moorings- -m beg
  http-response set-header x-moorings-server %[srv_name]
  use_backend %[var(txn.entry)]

# HTTP/1.1, because over HTTP/2 an aborted body would end like a whole one.
backend counted from slot
  filter lua.body_limit
  errorfile 400 '{lua}/too_large.http'
  http-response set-var(res.server) res.fhdr(x-moorings-server)
  http-response del-header x-moorings-server
{ruled}  server internal unix@/internal.sock
"""
LAST = f"  set-var proc.last bool(true)\n  grace {KEEP_ALIVE_SECONDS + 5}s\n"
"""After SIGUSR1 the last process listens for as long as its predecessors keep idle connections"""
RULED = """\
  http-request set-var(txn.timeout,ifnotempty) var(txn.entry),field(3,|)
  http-request set-timeout server var(txn.timeout)
  http-request set-timeout tunnel var(txn.timeout) if {{ var(txn.timeout) -m int gt {tunnel}000 }}
  http-response lua.respond if {{ var(txn.respond) -m found }}
"""


@dataclass(frozen=True, slots=True)
class Settings:
    """What the configuration depends on beside the objects. log: whether there is an access log."""

    directory: Path
    addresses: tuple[str, ...]
    idle_seconds: int
    connections: int
    log: bool = False
    keep_alive: bool = True
    clients: ClientPolicy = field(default_factory=ClientPolicy)
    grace_seconds: int = RELOAD_GRACE_SECONDS
    taken_ports: frozenset[int] = frozenset()
    """Node ports that another program holds"""
    is_last: bool = False
    """The process has no node ports: it only answers what its predecessors pass on"""


def configuration(settings: Settings, frontends: Iterable[Frontend], slots: Slots, user_lists: Mapping[str, tuple[str, str]]) -> str:
    """Return haproxy.cfg. Files are named relative to its directory."""
    parts = [_global(settings)]
    for frontend in sorted(frontends, key=lambda each: each["name"]):
        ports = [] if settings.is_last else [port for port in node_ports(frontend) if port not in settings.taken_ports]
        addresses = [(ip, port) for port in ports for ip in settings.addresses]
        parts += frontend_sections(frontend, addresses, settings.directory / JAIL, settings.log, settings.clients)
    parts += [f"userlist {name}\n  user {user} password '{hashed}'\n" for name, (user, hashed) in sorted(user_lists.items())]
    return "\n".join([*parts, _preload(slots.tls_files), *_slots(slots)])


def _global(settings: Settings) -> str:
    tunnel = max(settings.idle_seconds, MIN_TUNNEL_SECONDS)
    return GLOBAL.format(
        socket=settings.directory / SOCKET,
        jail=settings.directory / JAIL,
        last=LAST * settings.is_last,
        nobody=NOBODY,
        lua=Path(__file__).with_name("lua"),
        connections=settings.connections,
        descriptors=settings.connections + settings.connections // 4,
        idle=settings.idle_seconds,
        tunnel=tunnel,
        grace=settings.grace_seconds,
        keep_alive=KEEP_ALIVE_SECONDS,
        connection_mode="http-keep-alive" if settings.keep_alive else "httpclose",
        ruled=RULED.format(tunnel=tunnel),
        annotated=IN_SLOT,
        counters=STORED,
        fields=LOG_FIELDS,
        http_fields=HTTP_FIELDS,
    )


def _preload(files: Collection[str]) -> str:
    """A server that is added at run time can use only files that some server had at the start."""
    options = (f"verify none crt {name}" if name.endswith(".pem") else f"verify required ca-file {name}" for name in sorted(files))
    return "backend preload from slot\n" + "".join(f"  server s{n} 127.0.0.1:1 disabled ssl {each}\n" for n, each in enumerate(options))


def _slots(slots: Slots) -> Iterator[str]:
    used = {slot.name: slot for slot in slots.by_id.values()}
    for kind, count in sorted(slots.declared.items()):
        for name in (f"{kind.name}{number}" for number in range(count)):
            slot = used.get(name)
            servers = (f"  server {slots.server(slot, each)}\n" for each in sorted(slot.servers.addresses)) if slot else ()
            yield f"backend {name} from {kind.defaults}\n{kind.lines}{''.join(servers)}"
