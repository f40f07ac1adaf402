"""What stands behind and beside the gateway in its benchmark: endpoints, and HAProxy and nginx configured by hand.

All are daemons that end with the benchmark's namespace.
"""

from __future__ import annotations

import subprocess
from pathlib import Path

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
  http-request return content-type text/plain lf-string "%[dst] %[hdr(x-forwarded-proto)] %[hdr(x-forwarded-for)] %[hdr(x-more)]"
"""
HAPROXY = """\
global
  maxconn {connections}
{defaults}
frontend web
  bind 127.0.0.1:{port} ssl crt {pem} alpn h2,http/1.1
  http-request set-header X-Forwarded-For %[src]
  http-request set-header X-Forwarded-Proto https
  use_backend %[req.hdr(host),host_only,lower,map({folder}/bare.map)]
"""
NGINX = """\
user root;
worker_processes auto;
worker_rlimit_nofile {files};
pid {folder}/nginx.pid;
events {{ worker_connections {connections}; }}
http {{
  access_log off;
  client_body_temp_path {folder}; proxy_temp_path {folder}; fastcgi_temp_path {folder}; uwsgi_temp_path {folder}; scgi_temp_path {folder};
  server_names_hash_max_size 65536;
  server_names_hash_bucket_size 128;
  keepalive_requests 100000000;
  ssl_protocols TLSv1.2 TLSv1.3;
  ssl_certificate {pem};
  ssl_certificate_key {pem};
  proxy_http_version 1.1;
  proxy_set_header Connection "";
  proxy_set_header Host $http_host;
  proxy_set_header X-Forwarded-For $remote_addr;
  proxy_set_header X-Forwarded-Proto https;
{routes}}}
"""
NGINX_ROUTE = """\
  upstream r{number} {{ server {endpoint}; keepalive 8; }}
  server {{ listen 127.0.0.1:{port} ssl; server_name {host}; location / {{ proxy_pass http://r{number}; }} }}
"""


def endpoints(folder: Path) -> None:
    """Start a server that answers with the address that was asked and with the headers that proxies add."""
    _haproxy(folder / "endpoints.cfg", ANSWER)


def bare_haproxy(folder: Path, port: int, pem: Path, routes: int) -> Path:
    """Start HAProxy with one map from hosts to backends; return the file that names its process."""
    (folder / "bare.map").write_text("".join(f"{HOST % n} r{n}\n" for n in range(routes)))
    head = HAPROXY.format(connections=CONNECTIONS, defaults=DEFAULTS, port=port, pem=pem, folder=folder)
    return _haproxy(folder / "bare.cfg", head + "".join(f"backend r{n}\n  server one {ENDPOINTS[0]}:{PORT}\n" for n in range(routes)))


def nginx(folder: Path, port: int, pem: Path, routes: int) -> Path:
    """Start nginx with a server and an upstream for each route; return the file that names its master process."""
    servers = "".join(NGINX_ROUTE.format(number=n, endpoint=f"{ENDPOINTS[0]}:{PORT}", port=port, host=HOST % n) for n in range(routes))
    text = NGINX.format(folder=folder, files=4 * CONNECTIONS, connections=2 * CONNECTIONS, pem=pem, routes=servers)
    (folder / "nginx.conf").write_text(text)
    subprocess.run(["nginx", "-e", str(folder / "nginx.log"), "-c", str(folder / "nginx.conf")], check=True)
    return folder / "nginx.pid"


def cpu_seconds(pid_file: Path) -> float:
    """Return the CPU time of a process and its children. Source: the kernel's scheduler/sched-stats.rst"""
    pid = int(pid_file.read_text())
    family = [pid, *(each.parent.name for each in Path("/proc").glob("[0-9]*/status") if f"\nPPid:\t{pid}\n" in each.read_text())]
    return sum(int(task.read_text().split()[0]) for each in family for task in Path(f"/proc/{each}/task").glob("*/schedstat")) / 1e9


def _haproxy(file: Path, text: str) -> Path:
    file.write_text(text)
    subprocess.run(["haproxy", "-D", "-f", str(file), "-p", str(file.with_suffix(".pid"))], check=True)
    return file.with_suffix(".pid")
