"""Metrics by route, from the stick table in which HAProxy counts them. A reload resets them. Source: management.txt, "show table\""""

import socket
from collections.abc import Iterator, Mapping
from pathlib import Path

from moorings_core.base.monitoring.metrics import Metric

MILLISECONDS = (5, 25, 100, 250, 1000, 2500, 10_000)
"""The bounds of the histogram's buckets. Their counters follow those of errors, and a last one has the rest"""
FIRST_BUCKET = 2
STORED = f"http_req_cnt,gpc({FIRST_BUCKET + len(MILLISECONDS) + 1}),bytes_in_cnt,bytes_out_cnt"
_BUCKETS = [
    f"{{ var(res.milliseconds) -m int {low}:{high} }} {{ sc_inc_gpc({number},0) -m found }}"
    for number, (low, high) in enumerate(zip((0, *MILLISECONDS), (*MILLISECONDS, ""), strict=True), FIRST_BUCKET)
]
COUNT = f"""\
  http-after-response set-var-fmt(res.milliseconds) %Tr
  http-after-response allow if {{ status lt 400 }} {_BUCKETS[0]}
  http-after-response set-var(res.count) sc_inc_gpc(0,0) if {{ status 400:499 }}
  http-after-response set-var(res.count) sc_inc_gpc(1,0) if {{ status 500:599 }}
  http-after-response allow if {{ var(txn.discard) -m found }}
""" + "".join(f"  http-after-response allow if {each}\n" for each in _BUCKETS)
"""A frontend's rules that count responses; most end at the second. %Tr is -1 where no endpoint has answered"""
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
            yield from _histogram(labels, fields)


def _histogram(labels: tuple[tuple[str, str], ...], fields: Mapping[str, str]) -> Iterator[Metric]:
    """HAProxy 2.6 can only add one to a counter, so there is no sum."""
    name, about, total = "moorings_gateway_response_seconds", "Time until an endpoint's response headers", 0
    for number, bound in enumerate((*(str(each / 1000) for each in MILLISECONDS), "+Inf"), FIRST_BUCKET):
        total += int(fields[f"gpc{number}"])
        yield Metric(name, about, (*labels, ("le", bound)), total, "bucket")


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
