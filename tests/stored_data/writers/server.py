"""Runs the release's server on loopback, on SQLite and on etcd, and keeps its data, a backup and a node's credentials."""

import json
import urllib.request
from pathlib import Path

from .common import MOORINGS, SCRATCH, WAIT_SECONDS, copy, free_port, place, run, save_json, since, until
from .running_server import LOOPBACK, Server, started

OBJECTS = Path(__file__).with_name("server_objects.yaml")
WIDGET = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "sprocket"}, "spec": {"teeth": 42}}


def fill(server: Server) -> None:
    """Create a user's objects, and wait for what the controllers add to them."""
    run(*server.kubectl, "apply", "--server-side", "-f", OBJECTS)
    run(*server.kubectl, "wait", "--for=condition=Established", "crd/widgets.example.com")
    run(*server.kubectl, "create", "-f", "-", stdin=json.dumps(WIDGET))
    run(*server.kubectl, "delete", "configmap", "deleted")
    until("the token is issued", lambda: run(*server.kubectl, "get", "secret", "robot-token", "-o", "jsonpath={.data.token}"))
    until("the pods exist", lambda: len(run(*server.kubectl, "get", "pods", "-o", "name").split()) == 2)


def write_on_sqlite() -> None:
    """Write the samples of a server with the default store. The last one is taken in the middle of a rotation of its CA."""
    server = Server("sqlite", {"backend": "sqlite"})
    with server.running():
        fill(server)
        run(*MOORINGS, "backup", place("backup/backup.tar.gz"), *server.places)
    copy(server.data, "server-sqlite", "**/*")
    addresses = ("--address", "192.0.2.11", "--server", "192.0.2.10")
    run(*MOORINGS, "credentials", "node-1", *addresses, *server.places, "--out", place("node-credentials"))
    if since("0.2.0"):
        with server.running():
            run(*MOORINGS, "ca", "rotate", "--data", server.data)
        copy(server.data, "ca-rotation", "pki/**/*")


def write_on_etcd() -> None:
    """Write the server's directory and etcd's keys. The files of etcd itself are not moorings' format."""
    endpoint = f"http://{LOOPBACK}:{free_port()}"
    urls = ("--listen-client-urls", endpoint, "--advertise-client-urls", endpoint, "--listen-peer-urls", f"http://{LOOPBACK}:{free_port()}")
    server = Server("etcd", {"backend": "etcd", "parameters": {"endpoints": [endpoint]}})
    with started("etcd", "--data-dir", SCRATCH / "member", "--log-level", "error", *urls):
        until("etcd answers", lambda: all_keys(endpoint))
        with server.running():
            fill(server)
        save_json("server-etcd/keys.json", all_keys(endpoint))
    copy(server.data, "server-etcd/data", "**/*")


def all_keys(endpoint: str) -> dict[str, object] | None:
    """Return etcd's answer to a range over all keys, or None while it does not listen. Source: etcd's gRPC gateway."""
    request = json.dumps({"key": "AA==", "range_end": "AA=="}).encode()
    try:
        with urllib.request.urlopen(f"{endpoint}/v3/kv/range", request, timeout=WAIT_SECONDS) as answer:
            return json.load(answer)
    except OSError:
        return None


write_on_sqlite()
write_on_etcd()
