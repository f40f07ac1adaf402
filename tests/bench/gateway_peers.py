"""What stands behind and beside the gateway in its benchmark: endpoints, and HAProxy configured by hand.

All are daemons that end with the benchmark's namespace.
"""

from __future__ import annotations

import subprocess
from pathlib import Path

from moorings_gateway.haproxy.access_log import AccessLog
from moorings_gateway.haproxy.client_rules import ClientPolicy
from moorings_gateway.haproxy.configuration import HTTP_FIELDS, LOG_FIELDS
from moorings_gateway.haproxy.process import LOG_AS_3
from moorings_gateway.model import Frontend

ENDPOINTS, PORT = ("10.9.0.1", "10.9.0.2"), 8080
HOST = "r%d.bench.example"
CONNECTIONS = 4096
DEFAULTS = "defaults\n  mode http\n  timeout connect 5s\n  timeout client 10m\n  timeout server 10m\n"
ANSWER = f"""\
global
  nbthread 1
  maxconn {2 * CONNECTIONS}
{DEFAULTS}
frontend endpoints
  bind :{PORT}
  http-request return content-type text/plain lf-string "%[dst] %[hdr(x-forwarded-proto)] %[hdr(x-forwarded-for)] %[path]"
"""
HAPROXY = """\
global
  maxconn {connections}
  tune.bufsize 32768
{defaults}
frontend web
  bind 127.0.0.1:{port} ssl crt {pem} alpn h2,http/1.1
  log fd@3 len 8192 format raw local0
  log-format '{{{fields}}}'
  http-request set-var(txn.host) req.fhdr(host),host_only,lower
  http-request set-var(txn.path) path
{client_rules}\
  use_backend %[var(txn.host),map({folder}/hosts.map)]
"""


def endpoints(folder: Path) -> None:
    """Start a server that answers with the address that was asked and with the headers that proxies add."""
    _haproxy(folder / "endpoints.cfg", ANSWER)


def by_hand(folder: Path, frontend: Frontend, pem: Path, routes: int, rules: str) -> Path:
    """Start HAProxy with a map of hosts and one backend per route, which has the rules; return the file that names its process.

    Its checks of a request, its forwarded headers and its access log are the gateway's.
    """
    folder.mkdir()
    (folder / "hosts.map").write_text("".join(f"{HOST % n} r{n}\n" for n in range(routes)))
    head = HAPROXY.format(
        connections=CONNECTIONS,
        defaults=DEFAULTS,
        port=frontend["nodePort"],
        pem=pem,
        folder=folder,
        fields=f"{LOG_FIELDS},{HTTP_FIELDS}".replace("%[var(txn.entry),field(2,|)]", "%b"),
        client_rules=ClientPolicy().request_rules(frontend, "https"),
    )
    backends = "".join(f"backend r{n}\n{rules}  server one {ENDPOINTS[0]}:{PORT}\n" for n in range(routes))
    with access_log(folder).opened() as log:
        return _haproxy(folder / "haproxy.cfg", head + backends, log)


def access_log(folder: Path) -> AccessLog:
    """Return an access log that is never rotated."""
    return AccessLog(folder / "access.log", 1 << 40, 2)


def cpu_seconds(pid_file: Path) -> float:
    """Return the CPU time of a process. Source: the kernel's scheduler/sched-stats.rst"""
    return sum(int(task.read_text().split()[0]) for task in Path(f"/proc/{int(pid_file.read_text())}/task").glob("*/schedstat")) / 1e9


def _haproxy(file: Path, text: str, log: int = subprocess.DEVNULL) -> Path:
    file.write_text(text)
    subprocess.run([*LOG_AS_3, "haproxy", "-D", "-f", str(file), "-p", str(file.with_suffix(".pid"))], stdin=log, check=True)
    return file.with_suffix(".pid")
