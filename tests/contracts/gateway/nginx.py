"""A real nginx with the servers and locations that ingress-nginx makes of Ingresses. Source: its nginx.tmpl and "Ingress Path Matching"."""

import asyncio
import socket
from contextlib import asynccontextmanager
from pathlib import Path

from moorings_core.base import programs
from moorings_testing.waiting import until

from .world import LOOPBACK, NGINX, _listens

HEADERS = {
    "Host": "$http_host",
    "X-Real-IP": "$remote_addr",
    "X-Forwarded-For": "$remote_addr",
    "X-Forwarded-Host": "$http_host",
    "X-Forwarded-Port": "80",
    "X-Forwarded-Proto": "$scheme",
    "X-Forwarded-Scheme": "$scheme",
    "X-Scheme": "$scheme",
    "Proxy": '""',
    "Connection": '""',
}


def _locations(path, annotations, ports):
    text = path["path"]
    lines = [f"proxy_set_header {name} {value}" for name, value in HEADERS.items()]
    if target := annotations.get(f"{NGINX}rewrite-target"):
        lines.append(f'rewrite "(?i){text}" "{target}" break')
    if f"{NGINX}auth-type" in annotations:
        lines += ["auth_basic realm", "auth_basic_user_file users", 'proxy_set_header Authorization ""']
    lines.append(f"proxy_pass http://{LOOPBACK}:{ports[path['backend']['service']['name']]}")
    if target or f"{NGINX}use-regex" in annotations:
        matches = [f'~* "^{text}"']
    elif path["pathType"] == "Exact":
        matches = [f"= {text}"]
    else:
        matches = ["/"] if text == "/" else [f"{text}/", f"= {text}"]
    return "".join(f"location {match} {{ {'; '.join(lines)}; }}\n" for match in matches)


def _server(ingress, port, ports):
    (rule,) = ingress["spec"]["rules"]
    name = rule["host"]
    if name.startswith("*"):
        name = r"~^[\w-]+" + name[1:].replace(".", r"\.") + "$"
    paths = sorted(rule["http"]["paths"], key=lambda path: -len(path["path"]))
    locations = "".join(_locations(path, ingress["metadata"]["annotations"], ports) for path in paths)
    fallback = "" if paths[-1]["path"] == "/" else "location / { return 404; }"
    return f'server {{ listen {LOOPBACK}:{port}; server_name "{name}";\n{locations}{fallback} }}\n'


@asynccontextmanager
async def running_nginx(directory: Path, ingresses, ports: dict[str, int], users: str):
    """Yield nginx's port. Each Ingress has one host of its own. ports: of the Services' endpoints. users: a password file."""
    with socket.create_server((LOOPBACK, 0)) as probe:
        port = probe.getsockname()[1]
    temporary = "".join(f"{kind}_temp_path {directory}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "scgi", "uwsgi"))
    servers = "".join(_server(ingress, port, ports) for ingress in ingresses)
    (directory / "users").write_text(users)
    (directory / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {directory}/nginx.pid; events {{}}\n"
        f"http {{ access_log off; proxy_http_version 1.1; {temporary}\n"
        f"server {{ listen {LOOPBACK}:{port} default_server; return 404; }}\n{servers} }}\n"
    )
    process = await asyncio.create_subprocess_exec(programs.find("nginx") or "nginx", "-p", directory, "-c", directory / "nginx.conf")
    try:
        await until(lambda: _listens(port), "nginx listens")
        yield port
    finally:
        process.kill()
        await process.wait()
