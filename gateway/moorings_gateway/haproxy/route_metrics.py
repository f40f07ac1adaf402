"""Metrics by route, from the stick table in which HAProxy counts them. A reload resets them. Source: management.txt, "show table\""""

from __future__ import annotations

import socket
from collections.abc import Iterator
from pathlib import Path

from moorings_core.metrics import Metric

STORED = "http_req_cnt,gpc0,gpc1,bytes_in_cnt,bytes_out_cnt"
COUNT = """\
  http-after-response allow if { status lt 400 }
  http-after-response set-var(res.count) sc0_inc_gpc0 if { status 400:499 }
  http-after-response set-var(res.count) sc0_inc_gpc1 if { status 500:599 }
"""
COUNTERS = {
    "http_req_cnt": ("requests", "Requests"),
    "gpc0": ("client_errors", "Responses with a 4xx status, also the gateway's own"),
    "gpc1": ("server_errors", "Responses with a 5xx status, also the gateway's own"),
    "bytes_in_cnt": ("received_bytes", "Bytes from clients"),
    "bytes_out_cnt": ("sent_bytes", "Bytes to clients"),
}


def route_metrics(runtime_socket: Path) -> Iterator[Metric]:
    """Yield the counters of each route; none where HAProxy does not answer. Blocks."""
    for line in _table(runtime_socket):
        fields = dict(each.split("=", 1) for each in line.split() if "=" in each)
        if fields.get("key", "").count("/") == 2:
            labels = tuple(zip(("kind", "namespace", "name"), fields["key"].split("/"), strict=True))
            yield from (Metric(f"moorings_gateway_{name}", about, labels, int(fields[field])) for field, (name, about) in COUNTERS.items())


def _table(path: Path) -> list[str]:
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(5)
            connection.connect(str(path))
            connection.sendall(b"show table routes\n")
            with connection.makefile() as answer:
                return answer.readlines()
    except OSError:
        return []
